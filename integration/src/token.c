/* SoftHSM as a remote module: signatures take DELAY_MS, it is unreachable while HOME/away exists, it hangs while
 * HOME/hung exists, and it adds a byte to HOME/logins for each login. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Positions in CK_FUNCTION_LIST. All their arguments are words. */
enum { INITIALIZE = 0, LOGIN = 18, SIGN = 43, FUNCTIONS = 68, DEVICE_ERROR = 0x30 };
typedef long (*Function)(long, long, long, long, long);
typedef struct { char version[2]; Function at[FUNCTIONS]; } List;
static List *real, own;

/* At each login, SoftHSM empties the token's file and writes it again. A kill in between destroys the token, which cannot
 * happen to a remote one. So the first start saves that file, and a later one puts it back if it is empty. */
static void repair_token(void) {
    int status = system("set -e; cd '" HOME "'\n"
                        "test -e token.saved || cp tokens/*/token.object token.saved\n"
                        "test -s tokens/*/token.object || cp token.saved tokens/*/token.object");
    if (status) abort();
}

static long initialize(long a, long b, long c, long d, long e) {
    repair_token();
    return access(HOME "/away", F_OK) ? real->at[INITIALIZE](a, b, c, d, e) : DEVICE_ERROR;
}

static long login(long a, long b, long c, long d, long e) {
    FILE *count = fopen(HOME "/logins", "a");
    fputc('.', count);
    fclose(count);
    return real->at[LOGIN](a, b, c, d, e);
}

static long sign(long session, long data, long size, long signature, long length) {
    while (!access(HOME "/hung", F_OK)) usleep(10000);
    if (signature && DELAY_MS) usleep(DELAY_MS * 1000);
    return access(HOME "/away", F_OK) ? real->at[SIGN](session, data, size, signature, length) : DEVICE_ERROR;
}

long C_GetFunctionList(List **list) {
    setenv("SOFTHSM2_CONF", HOME "/softhsm2.conf", 1);
    ((long (*)(List **))dlsym(dlopen("/usr/lib/softhsm/libsofthsm2.so", RTLD_NOW), "C_GetFunctionList"))(&real);
    own = *real;
    own.at[INITIALIZE] = initialize, own.at[LOGIN] = login, own.at[SIGN] = sign;
    *list = &own;
    return 0;
}
