//! Memory allocation and the panic handler in WebAssembly.

use core::{
    alloc::{GlobalAlloc, Layout},
    arch::wasm32::{memory_grow, memory_size},
    fmt::{self, Write},
    ptr,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use crate::host;

const PAGE_BYTES: usize = 65_536;

extern "C" {
    /// The linker's symbol for the first free address.
    static __heap_base: u8;
}

/// A bump allocator that frees only the last allocation. More is not worth its cost, because an
/// instance lives for one call. `next` is atomic only because a static must be `Sync`; there is one
/// thread.
struct Upwards {
    next: AtomicUsize,
}

#[global_allocator]
static MEMORY: Upwards = Upwards { next: AtomicUsize::new(0) };

impl Upwards {
    fn next(&self) -> usize {
        match self.next.load(Relaxed) {
            // Older compilers require `unsafe` here, newer ones warn about it.
            #[allow(unused_unsafe)]
            0 => unsafe { ptr::addr_of!(__heap_base) as usize },
            next => next,
        }
    }

    /// Makes `end` the first free byte. Grows the memory if necessary. `None` if it cannot grow so
    /// far.
    fn reach(&self, end: usize) -> Option<()> {
        let have = memory_size::<0>() * PAGE_BYTES;
        if end > have {
            let pages = (end - have - 1) / PAGE_BYTES + 1;
            if memory_grow::<0>(pages) == usize::MAX {
                return None;
            }
        }
        self.next.store(end, Relaxed);
        Some(())
    }

    fn take(&self, layout: Layout) -> Option<*mut u8> {
        let start = self.next().checked_add(layout.align() - 1)? & !(layout.align() - 1);
        self.reach(start.checked_add(layout.size())?)?;
        Some(start as *mut u8)
    }

    fn is_last(&self, piece: *mut u8, size: usize) -> bool {
        piece as usize + size == self.next()
    }
}

unsafe impl GlobalAlloc for Upwards {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        self.take(layout).unwrap_or(ptr::null_mut())
    }

    unsafe fn dealloc(&self, piece: *mut u8, layout: Layout) {
        if self.is_last(piece, layout.size()) {
            self.next.store(piece as usize, Relaxed);
        }
    }

    unsafe fn realloc(&self, piece: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if self.is_last(piece, layout.size()) {
            return match (piece as usize).checked_add(size).and_then(|end| self.reach(end)) {
                Some(()) => piece,
                None => ptr::null_mut(),
            };
        }
        if size <= layout.size() {
            return piece;
        }
        match self.take(Layout::from_size_align_unchecked(size, layout.align())) {
            Some(larger) => {
                ptr::copy_nonoverlapping(piece, larger, layout.size());
                larger
            }
            None => ptr::null_mut(),
        }
    }
}

/// The message of a panic. It does not use the heap, which may be full.
struct Message {
    bytes: [u8; MAX_MESSAGE_BYTES],
    size: usize,
}

/// The ledger keeps no more bytes of a reason.
const MAX_MESSAGE_BYTES: usize = 200;

impl Write for Message {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            let end = self.size + character.len_utf8();
            let room = self.bytes.get_mut(self.size..end).ok_or(fmt::Error)?;
            character.encode_utf8(room);
            self.size = end;
        }
        Ok(())
    }
}

fn end(panic: &dyn fmt::Display) -> ! {
    let mut message = Message { bytes: [0; MAX_MESSAGE_BYTES], size: 0 };
    // An error means that the message was too long. The part that fits is used.
    let _ = write!(message, "{}", panic);
    host::fail(&message.bytes[..message.size])
}

#[cfg(not(feature = "std"))]
#[panic_handler]
fn panicked(panic: &core::panic::PanicInfo<'_>) -> ! {
    end(panic)
}

/// Reports panics if `std` is used, which defines the panic handler itself.
#[cfg(feature = "std")]
pub fn report_panics() {
    std::panic::set_hook(alloc::boxed::Box::new(|panic| end(panic)));
}
