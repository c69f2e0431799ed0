//! `C_Sign` by itself. Some keys need a login between `C_SignInit` and `C_Sign`, and `cryptoki`
//! only calls both at once.

#![expect(unsafe_code, reason = "cryptoki has no safe form of this call")]

use std::{path::Path, ptr};

use cryptoki::{context::Function, error::Rv, session::Session};
use cryptoki_sys::{
    CK_C_Sign, CK_ULONG, CKR_CRYPTOKI_NOT_INITIALIZED, CKR_SESSION_HANDLE_INVALID, Pkcs11,
};

use crate::token_error::TokenError;

/// More than a signature of any supported kind has, also in DER.
const SIGNATURE_ROOM_BYTES: usize = 256;

pub struct RawSign {
    function: CK_C_Sign,
    /// Keeps the function loaded.
    _library: Pkcs11,
}

impl RawSign {
    /// `path` is that of a module which `cryptoki` has loaded.
    pub fn load(path: &Path) -> Result<Self, TokenError> {
        // SAFETY: the library is loaded already, so none of its initialisers runs.
        let library =
            unsafe { Pkcs11::new(path) }.map_err(|error| TokenError::Module(error.to_string()))?;
        let get_list = library
            .C_GetFunctionList
            .as_ref()
            .map_err(|error| TokenError::Module(error.to_string()))?;
        let mut list = ptr::null_mut();
        // SAFETY: the function writes one pointer.
        Rv::from(unsafe { get_list(&raw mut list) }).into_result(Function::GetFunctionList)?;
        // SAFETY: the list lives as long as the library.
        let function = unsafe { list.as_ref() }.and_then(|list| list.C_Sign);
        Ok(Self { function, _library: library })
    }

    /// Completes the signature that `sign_init` has begun.
    pub fn finish(&self, session: &Session, input: &[u8]) -> Result<Vec<u8>, TokenError> {
        let sign = self.function.ok_or_else(|| TokenError::Module("it has no C_Sign".into()))?;
        let mut input = input.to_vec();
        let mut signature = vec![0; SIGNATURE_ROOM_BYTES];
        let mut length = signature.len() as CK_ULONG;
        // SAFETY: both buffers have the lengths that are passed with them, and outlive the call.
        let code = unsafe {
            sign(
                session.handle(),
                input.as_mut_ptr(),
                input.len() as CK_ULONG,
                signature.as_mut_ptr(),
                &raw mut length,
            )
        };
        // p11-kit's proxy gives each caller a list of its own, which does not know the session.
        if matches!(code, CKR_CRYPTOKI_NOT_INITIALIZED | CKR_SESSION_HANDLE_INVALID) {
            return Err(TokenError::Proxy);
        }
        Rv::from(code).into_result(Function::Sign)?;
        signature.truncate(length as usize);
        Ok(signature)
    }
}
