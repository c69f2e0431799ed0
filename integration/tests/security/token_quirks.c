/* SoftHSM with the restrictions of other tokens. Each is turned on by a macro. */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <string.h>

static CK_FUNCTION_LIST *real, own;

#ifdef TOO_LONG /* The error for a message that is longer than a YubiHSM 2 takes. */
static CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *signature, CK_ULONG *length) {
    CK_RV result = real->C_Sign(session, data, size, signature, length);
    return signature && size > 3134 ? TOO_LONG : result;
}
#endif

#ifdef ONLY_READ_WRITE
static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *data, CK_NOTIFY notify, CK_SESSION_HANDLE *session) {
    return flags & CKF_RW_SESSION ? real->C_OpenSession(slot, flags, data, notify, session) : CKR_FUNCTION_FAILED;
}
#endif

#define BY_NAME "\x13\x0c" "edwards25519"
#define BY_GNU_OID "\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01"

#ifdef CURVE /* The token's only name for Ed25519, and its only curve. */
static CK_RV generate(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public, CK_ULONG count,
                      CK_ATTRIBUTE *private, CK_ULONG private_count, CK_OBJECT_HANDLE *first, CK_OBJECT_HANDLE *second) {
    for (CK_ATTRIBUTE *at = public; at < public + count; at++) {
        if (at->type != CKA_EC_PARAMS) continue;
        if (at->ulValueLen != strlen(CURVE) || memcmp(at->pValue, CURVE, strlen(CURVE))) return CKR_TEMPLATE_INCONSISTENT;
        *at = (CK_ATTRIBUTE){CKA_EC_PARAMS, "\x06\x03\x2b\x65\x70", 5};
    }
    return real->C_GenerateKeyPair(session, mechanism, public, count, private, private_count, first, second);
}

static CK_RV get(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *all, CK_ULONG count) {
    CK_RV result = CKR_OK;
    for (CK_ATTRIBUTE *at = all; at < all + count && result == CKR_OK; at++) {
        if (at->type == CKA_EC_PARAMS) {
            at->ulValueLen = strlen(CURVE);
            if (at->pValue) memcpy(at->pValue, CURVE, strlen(CURVE));
        } else {
            result = real->C_GetAttributeValue(session, object, at, 1);
        }
    }
    return result;
}
#endif

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list) {
    setenv("SOFTHSM2_CONF", SETTINGS, 1);
    ((CK_C_GetFunctionList)dlsym(dlopen("/usr/lib/softhsm/libsofthsm2.so", RTLD_NOW), "C_GetFunctionList"))(&real);
    own = *real;
#ifdef TOO_LONG
    own.C_Sign = sign;
#endif
#ifdef ONLY_READ_WRITE
    own.C_OpenSession = open_session;
#endif
#ifdef CURVE
    own.C_GenerateKeyPair = generate;
    own.C_GetAttributeValue = get;
#endif
    *list = &own;
    return CKR_OK;
}
