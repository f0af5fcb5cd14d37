//! Prints the events of `acme/**` from the start, through Rust's foreign function interface:
//!
//!     rustc --edition 2021 main.rs -o tail && ./tail mesh=mesh1 type=tail seeds=TICKET

use std::ffi::{c_char, c_int, c_void, CStr, CString};
use std::{ptr, slice};

const DONE: u32 = 1;
const EVENT: u32 = 4;
const GAP: u32 = 5;
const STOPPED: u32 = 12;

#[repr(C)]
struct Error { code: u32, message: *const c_char }
#[repr(C)]
struct Bytes { data: *const u8, size: usize }
#[repr(C)]
struct Batch { first: *const Item, size: usize }
#[repr(C)]
struct SubscribeOptions { size: usize, from_ms: i64, cursor: *const c_char }
/// The members that follow `data` are not needed here.
#[repr(C)]
struct Item {
    next: *const Item, tag: u64, handle: u64, kind: u32, code: u32, flags: u32, field_count: u32, fields: *const c_void,
    name: Bytes, peer: Bytes, peer_name: Bytes, data: Bytes,
}

#[link(name = "grapevine")]
extern "C" {
    fn grapevine_free(memory: *const c_void);
    fn grapevine_start(settings: *const *const c_char, node: &mut u64) -> *mut Error;
    fn grapevine_stop(node: u64) -> *mut Error;
    fn grapevine_subscribe(node: u64, pattern: *const c_char, options: &SubscribeOptions, handle: &mut u64) -> *mut Error;
    fn grapevine_read(node: u64, tag: u64, source: u64) -> *mut Error;
    fn grapevine_receive(node: u64, timeout_ms: c_int, batch: &mut *const Batch) -> *mut Error;
}

unsafe fn check(error: *mut Error) -> Result<(), String> {
    let Some(failed) = error.as_ref() else { return Ok(()) };
    let message = CStr::from_ptr(failed.message).to_string_lossy().into_owned();
    grapevine_free(error.cast());
    Err(message)
}

unsafe fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(slice::from_raw_parts(bytes.data, bytes.size)).into_owned()
}

unsafe fn tail(node: u64) -> Result<(), String> {
    let options = SubscribeOptions { size: size_of::<SubscribeOptions>(), from_ms: 1, cursor: ptr::null() };
    let (mut subscription, mut batch, mut has_stopped) = (0, ptr::null(), false);
    check(grapevine_subscribe(node, c"acme/**".as_ptr(), &options, &mut subscription))?;
    check(grapevine_read(node, 1, subscription))?;
    while !has_stopped {
        check(grapevine_receive(node, -1, &mut batch))?;
        let (mut next, mut reads_on) = ((*batch).first, false);
        while let Some(item) = next.as_ref() {
            match item.kind {
                EVENT => println!("{} {}", text(&item.name), text(&item.data)),
                GAP => eprintln!("events of {} are {}", text(&item.peer), text(&item.data)),
                DONE => reads_on = item.code == 0,
                STOPPED => has_stopped = true,
                _ => {}
            }
            next = item.next;
        }
        grapevine_free(batch.cast());
        if reads_on {
            check(grapevine_read(node, 1, subscription))?;
        }
    }
    Ok(())
}

fn main() -> Result<(), String> {
    let settings: Vec<CString> = std::env::args().skip(1).filter_map(|word| CString::new(word).ok()).collect();
    let pointers: Vec<_> = settings.iter().map(|setting| setting.as_ptr()).chain([ptr::null()]).collect();
    let mut node = 0;
    // Safety: each pointer outlives its call, and a batch is read only before it is freed.
    unsafe {
        check(grapevine_start(pointers.as_ptr(), &mut node))?;
        tail(node).and(check(grapevine_stop(node)))
    }
}
