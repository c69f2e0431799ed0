;; Stores and emits its arguments.
(module
  (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
  (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
  (import "minidlt_v1" "delete" (func $delete (param i32 i32)))
  (import "minidlt_v1" "emit" (func $emit (param i32 i32 i32 i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "last")

  (func $keep (export "keep") (local $size i32)
    (local.set $size (call $input (i32.const 64) (i32.const 256)))
    (call $put (i32.const 0) (i32.const 4) (i32.const 64) (local.get $size))
    (call $emit (i32.const 0) (i32.const 4) (i32.const 64) (local.get $size)))

  (func (export "trap") (call $keep) (unreachable))

  (func (export "migrate") (call $delete (i32.const 0) (i32.const 4))))
