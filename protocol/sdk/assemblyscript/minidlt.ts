// The host interface for contracts of minidlt, version 1, for AssemblyScript. protocol/engine/README.md describes
// each function. A host function that returns a length writes nothing if the length is more than `cap`.
//
//     asc contract.ts --runtime PATH/protocol/sdk/assemblyscript/runtime --use abort= --exportStart _start -O -o contract.wasm
//
// Write no code at top level, and only constants as globals: both would run in `_start`, which is never called.

@external("minidlt_v1", "input") declare function host_input(ptr: usize, cap: i32): i32;
@external("minidlt_v1", "output") declare function host_output(ptr: usize, len: i32): void;
@external("minidlt_v1", "get") declare function host_get(key: usize, key_len: i32, ptr: usize, cap: i32): i32;
@external("minidlt_v1", "put") declare function host_put(key: usize, key_len: i32, ptr: usize, len: i32): void;
@external("minidlt_v1", "delete") declare function host_delete(key: usize, key_len: i32): void;
@external("minidlt_v1", "range")
declare function host_range(
  from: usize, from_len: i32, to: usize, to_len: i32, limit: u32, ptr: usize, cap: i32,
): i32;
@external("minidlt_v1", "record") declare function host_record(id: usize, ptr: usize, cap: i32): i32;
@external("minidlt_v1", "keyed_record")
declare function host_keyed_record(
  kind: usize, kind_len: i32, key: usize, key_len: i32, owner: usize, owner_len: i32, ptr: usize, cap: i32,
): i32;
@external("minidlt_v1", "balance")
declare function host_balance(
  book: usize, book_len: i32, account: usize, account_len: i32, asset: usize, asset_len: i32, ptr: usize, cap: i32,
): i32;
@external("minidlt_v1", "caller") declare function host_caller(ptr: usize, cap: i32): i32;
@external("minidlt_v1", "transaction") declare function host_transaction(ptr: usize): void;
@external("minidlt_v1", "emit")
declare function host_emit(name: usize, name_len: i32, data: usize, data_len: i32): void;
@external("minidlt_v1", "fail") declare function host_fail(ptr: usize, len: i32): void;

/** The height of the block. In a query, that of the last block. */
@external("minidlt_v1", "height") export declare function height(): i64;
/** The time of the block, in milliseconds since 1970-01-01 UTC. */
@external("minidlt_v1", "time") export declare function time(): i64;

/** The size of the first buffer. It is enough for most values; longer ones are read a second time. */
const ROOM: i32 = 1024;

function utf8(text: string): ArrayBuffer {
  return String.UTF8.encode(text);
}

function at(bytes: ArrayBuffer): usize {
  return changetype<usize>(bytes);
}

/** The arguments as JSON text. */
export function input(): string {
  let room = new ArrayBuffer(ROOM);
  let size = host_input(at(room), ROOM);
  if (size > ROOM) {
    room = new ArrayBuffer(size);
    host_input(at(room), size);
  }
  return String.UTF8.decodeUnsafe(at(room), size);
}

/** The signers of the call as JSON text. */
export function caller(): string {
  let room = new ArrayBuffer(ROOM);
  let size = host_caller(at(room), ROOM);
  if (size > ROOM) {
    room = new ArrayBuffer(size);
    host_caller(at(room), size);
  }
  return String.UTF8.decodeUnsafe(at(room), size);
}

/** Sets the result, given as JSON text. */
export function output(json: string): void {
  let bytes = utf8(json);
  host_output(at(bytes), bytes.byteLength);
}

/** Ends the call with a reason. Does not return. */
export function fail(reason: string): void {
  let bytes = utf8(reason);
  host_fail(at(bytes), bytes.byteLength);
}

/** The value of a key. `null` if there is none. */
export function get(key: string): ArrayBuffer | null {
  let name = utf8(key);
  let room = new ArrayBuffer(ROOM);
  let size = host_get(at(name), name.byteLength, at(room), ROOM);
  if (size < 0) return null;
  if (size <= ROOM) return room.slice(0, size);
  room = new ArrayBuffer(size);
  host_get(at(name), name.byteLength, at(room), size);
  return room;
}

/** Writes the value of a key. */
export function put(key: string, value: ArrayBuffer): void {
  let name = utf8(key);
  host_put(at(name), name.byteLength, at(value), value.byteLength);
}

/** Removes a key and its value. */
export function remove(key: string): void {
  let name = utf8(key);
  host_delete(at(name), name.byteLength);
}

/** Entries in the format of the host interface: at most `limit`, as many as fit `cap` bytes. `null` if `cap` < 8. */
export function range(from: string, to: string, limit: u32, cap: i32): ArrayBuffer | null {
  let first = utf8(from);
  let last = utf8(to);
  let room = new ArrayBuffer(cap);
  let size = host_range(at(first), first.byteLength, at(last), last.byteLength, limit, at(room), cap);
  return size < 0 ? null : room.slice(0, size);
}

/** The records of a committed transaction as JSON text. `null` if there are none. `id` has 32 bytes. */
export function record(id: ArrayBuffer): string | null {
  let room = new ArrayBuffer(ROOM);
  let size = host_record(at(id), at(room), ROOM);
  if (size < 0) return null;
  if (size > ROOM) {
    room = new ArrayBuffer(size);
    host_record(at(id), at(room), size);
  }
  return String.UTF8.decodeUnsafe(at(room), size);
}

/**
 * A record by its key, as JSON text. `null` if there is none. `owner` is empty if the type's keys are common. From
 * version 3 of the rules on.
 */
export function keyedRecord(recordType: string, key: string, owner: string): string | null {
  let kind = utf8(recordType);
  let name = utf8(key);
  let whose = utf8(owner);
  let size = host_keyed_record(at(kind), kind.byteLength, at(name), name.byteLength, at(whose), whose.byteLength, 0, 0);
  if (size < 0) return null;
  let room = new ArrayBuffer(size);
  host_keyed_record(at(kind), kind.byteLength, at(name), name.byteLength, at(whose), whose.byteLength, at(room), size);
  return String.UTF8.decodeUnsafe(at(room), size);
}

/** A balance, as JSON text. `null` for an unknown book or a malformed account. From version 4 of the rules on. */
export function balance(book: string, account: string, asset: string): string | null {
  let name = utf8(book);
  let who = utf8(account);
  let what = utf8(asset);
  let room = new ArrayBuffer(256); // An amount has at most 32 digits.
  let size = host_balance(at(name), name.byteLength, at(who), who.byteLength, at(what), what.byteLength, at(room), 256);
  if (size < 0) return null;
  return String.UTF8.decodeUnsafe(at(room), size);
}

/** The id of the transaction, 32 bytes. Zeros in a query. */
export function transaction(): ArrayBuffer {
  let id = new ArrayBuffer(32);
  host_transaction(at(id));
  return id;
}

/** Emits an event. `data` is JSON text. */
export function emit(name: string, data: string): void {
  let called = utf8(name);
  let bytes = utf8(data);
  host_emit(at(called), called.byteLength, at(bytes), bytes.byteLength);
}
