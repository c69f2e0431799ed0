//! Makes functions callable.

use crate::{
    failure::Result,
    host,
    json::{self, text_of, FromJson, ToJson},
    ledger,
};

/// The name of a callable function, and a function that runs a call.
pub type Function = (&'static str, fn());

/// Runs a call: reads the arguments, calls the function, and passes on its result or failure. A
/// `null` sets no result.
pub fn run<A: FromJson, R: ToJson>(function: fn(A) -> Result<R>) {
    #[cfg(all(target_arch = "wasm32", feature = "std"))]
    crate::runtime::report_panics();
    match json::read(&ledger::input()).and_then(function) {
        Ok(result) => match text_of(&result).as_str() {
            "null" => {}
            text => host::output(text.as_bytes()),
        },
        Err(failure) => host::fail(failure.reason().as_bytes()),
    }
}

/// Makes functions callable by their names. Use it once in each contract.
///
/// Each function takes one argument that implements [`FromJson`](crate::json::FromJson) (`()` if it
/// needs none), and returns a [`Result`] with a value that implements
/// [`ToJson`](crate::json::ToJson).
///
/// The macro also defines `FUNCTIONS`, for [`fake::Ledger`](crate::fake::Ledger).
#[macro_export]
macro_rules! export {
    ($($function:ident),+ $(,)?) => {
        /// The callable functions.
        pub const FUNCTIONS: &[$crate::Function] = &[$((stringify!($function), || $crate::run($function))),+];

        #[cfg(target_arch = "wasm32")]
        mod exported {
            $(
                #[no_mangle]
                pub extern "C" fn $function() {
                    $crate::run(super::$function)
                }
            )+
        }
    };
}
