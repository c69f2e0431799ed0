/* The host interface for contracts of minidlt, version 1, for C and C++. protocol/engine/README.md describes each
 * function. A function that returns a length writes nothing if the length is more than `cap`. No library is needed:
 *
 *     clang --target=wasm32 -Os -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first,-zstack-size=16384 -Iprotocol/sdk/c
 */
#ifndef MINIDLT_H
#define MINIDLT_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define MINIDLT_HOST(name) __attribute__((import_module("minidlt_v1"), import_name(#name)))

/* Write this before a function `void NAME(void)` to make it callable. */
#define MINIDLT_EXPORT(name) __attribute__((export_name(#name)))

/* Returned if there is no value. */
#define MINIDLT_NONE (-1)

/* Arguments, result, and the reason of a failure. Texts are UTF-8, and do not end with a zero byte. */
MINIDLT_HOST(input) int32_t minidlt_input(void *ptr, size_t cap);
MINIDLT_HOST(output) void minidlt_output(const void *ptr, size_t len);
MINIDLT_HOST(fail) __attribute__((noreturn)) void minidlt_fail(const void *ptr, size_t len);

/* The contract's state. */
MINIDLT_HOST(get) int32_t minidlt_get(const void *key, size_t key_len, void *ptr, size_t cap);
MINIDLT_HOST(put) void minidlt_put(const void *key, size_t key_len, const void *ptr, size_t len);
MINIDLT_HOST(delete) void minidlt_delete(const void *key, size_t key_len);
MINIDLT_HOST(range)
int32_t minidlt_range(const void *from, size_t from_len, const void *to, size_t to_len, uint32_t limit, void *ptr,
                      size_t cap);

/* The ledger: committed records, the call's signers, the transaction's id (32 bytes), the block's height and time. */
MINIDLT_HOST(record) int32_t minidlt_record(const void *id, void *ptr, size_t cap);
MINIDLT_HOST(caller) int32_t minidlt_caller(void *ptr, size_t cap);
MINIDLT_HOST(transaction) void minidlt_transaction(void *ptr);
MINIDLT_HOST(height) int64_t minidlt_height(void);
MINIDLT_HOST(time) int64_t minidlt_time(void);

/* A record by its key; the owner is empty if the type's keys are common. From version 3 of the rules on. */
MINIDLT_HOST(keyed_record)
int32_t minidlt_keyed_record(const void *type, size_t type_len, const void *key, size_t key_len, const void *owner,
                             size_t owner_len, void *ptr, size_t cap);

/* A balance; an empty account means the amount outstanding. From version 4 of the rules on. */
MINIDLT_HOST(balance)
int32_t minidlt_balance(const void *book, size_t book_len, const void *account, size_t account_len, const void *asset,
                        size_t asset_len, void *ptr, size_t cap);

/* Events. */
MINIDLT_HOST(emit) void minidlt_emit(const void *name, size_t name_len, const void *data, size_t data_len);

#ifdef __cplusplus
}
#endif

#endif
