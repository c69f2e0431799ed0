//! The imports of the host interface, version 1. The functions are safe, because each passes only
//! memory that it borrowed.

mod raw {
    #[link(wasm_import_module = "minidlt_v1")]
    extern "C" {
        pub fn input(ptr: *mut u8, cap: usize) -> i32;
        pub fn output(ptr: *const u8, len: usize);
        pub fn get(key: *const u8, key_len: usize, ptr: *mut u8, cap: usize) -> i32;
        pub fn put(key: *const u8, key_len: usize, ptr: *const u8, len: usize);
        pub fn delete(key: *const u8, key_len: usize);
        pub fn range(
            from: *const u8,
            from_len: usize,
            to: *const u8,
            to_len: usize,
            limit: u32,
            ptr: *mut u8,
            cap: usize,
        ) -> i32;
        pub fn record(id: *const u8, ptr: *mut u8, cap: usize) -> i32;
        pub fn keyed_record(
            record_type: *const u8,
            type_len: usize,
            key: *const u8,
            key_len: usize,
            owner: *const u8,
            owner_len: usize,
            ptr: *mut u8,
            cap: usize,
        ) -> i32;
        pub fn balance(
            book: *const u8,
            book_len: usize,
            account: *const u8,
            account_len: usize,
            asset: *const u8,
            asset_len: usize,
            ptr: *mut u8,
            cap: usize,
        ) -> i32;
        pub fn caller(ptr: *mut u8, cap: usize) -> i32;
        pub fn transaction(ptr: *mut u8);
        pub fn height() -> u64;
        pub fn time() -> u64;
        pub fn emit(name: *const u8, name_len: usize, data: *const u8, data_len: usize);
        pub fn fail(ptr: *const u8, len: usize) -> !;
    }
}

pub fn input(room: &mut [u8]) -> i32 {
    unsafe { raw::input(room.as_mut_ptr(), room.len()) }
}

pub fn output(result: &[u8]) {
    unsafe { raw::output(result.as_ptr(), result.len()) }
}

pub fn get(key: &[u8], room: &mut [u8]) -> i32 {
    unsafe { raw::get(key.as_ptr(), key.len(), room.as_mut_ptr(), room.len()) }
}

pub fn put(key: &[u8], value: &[u8]) {
    unsafe { raw::put(key.as_ptr(), key.len(), value.as_ptr(), value.len()) }
}

pub fn delete(key: &[u8]) {
    unsafe { raw::delete(key.as_ptr(), key.len()) }
}

pub fn range(from: &[u8], to: &[u8], limit: u32, room: &mut [u8]) -> i32 {
    unsafe {
        raw::range(
            from.as_ptr(),
            from.len(),
            to.as_ptr(),
            to.len(),
            limit,
            room.as_mut_ptr(),
            room.len(),
        )
    }
}

pub fn record(id: &[u8; 32], room: &mut [u8]) -> i32 {
    unsafe { raw::record(id.as_ptr(), room.as_mut_ptr(), room.len()) }
}

pub fn keyed_record(of: &[u8], key: &[u8], owner: &[u8], room: &mut [u8]) -> i32 {
    let ptr = room.as_mut_ptr();
    let cap = room.len();
    unsafe {
        raw::keyed_record(
            of.as_ptr(),
            of.len(),
            key.as_ptr(),
            key.len(),
            owner.as_ptr(),
            owner.len(),
            ptr,
            cap,
        )
    }
}

pub fn balance(book: &[u8], of: &[u8], asset: &[u8], room: &mut [u8]) -> i32 {
    let ptr = room.as_mut_ptr();
    let cap = room.len();
    unsafe {
        raw::balance(
            book.as_ptr(),
            book.len(),
            of.as_ptr(),
            of.len(),
            asset.as_ptr(),
            asset.len(),
            ptr,
            cap,
        )
    }
}

pub fn caller(room: &mut [u8]) -> i32 {
    unsafe { raw::caller(room.as_mut_ptr(), room.len()) }
}

pub fn transaction(id: &mut [u8; 32]) {
    unsafe { raw::transaction(id.as_mut_ptr()) }
}

pub fn height() -> u64 {
    unsafe { raw::height() }
}

pub fn time() -> u64 {
    unsafe { raw::time() }
}

pub fn emit(name: &[u8], data: &[u8]) {
    unsafe { raw::emit(name.as_ptr(), name.len(), data.as_ptr(), data.len()) }
}

pub fn fail(reason: &[u8]) -> ! {
    unsafe { raw::fail(reason.as_ptr(), reason.len()) }
}
