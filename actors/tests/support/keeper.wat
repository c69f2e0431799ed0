;; Keeps what it is given: under "last", and under its own text as key. For tests.
(module
  (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
  (import "minidlt_v1" "output" (func $output (param i32 i32)))
  (import "minidlt_v1" "get" (func $get (param i32 i32 i32 i32) (result i32)))
  (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
  (import "minidlt_v1" "delete" (func $delete (param i32 i32)))
  (import "minidlt_v1" "caller" (func $caller (param i32 i32) (result i32)))
  (import "minidlt_v1" "emit" (func $emit (param i32 i32 i32 i32)))
  (import "minidlt_v1" "fail" (func $fail (param i32 i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "last")
  (data (i32.const 8) "kept")
  (data (i32.const 16) "quiet")
  (data (i32.const 24) "raw\ff\00")
  (data (i32.const 32) "there is nothing to drop")
  (data (i32.const 64) "migrated")

  (func (export "keep") (local $n i32)
    (local.set $n (call $input (i32.const 1024) (i32.const 4096)))
    (call $put (i32.const 0) (i32.const 4) (i32.const 1024) (local.get $n))
    (call $put (i32.const 1024) (local.get $n) (i32.const 1024) (local.get $n))
    (call $emit (i32.const 8) (i32.const 4) (i32.const 1024) (local.get $n))
    (call $output (i32.const 1024) (local.get $n)))

  ;; Emits an event, and writes nothing.
  (func (export "whisper")
    (call $emit (i32.const 16) (i32.const 5) (i32.const 8) (i32.const 4)))

  (func (export "raw")
    (call $put (i32.const 24) (i32.const 3) (i32.const 27) (i32.const 2)))

  (func (export "drop")
    (if (i32.lt_s (call $get (i32.const 0) (i32.const 4) (i32.const 1024) (i32.const 4096)) (i32.const 0))
      (then (call $fail (i32.const 32) (i32.const 24))))
    (call $delete (i32.const 0) (i32.const 4)))

  (func (export "last") (local $n i32)
    (local.set $n (call $get (i32.const 0) (i32.const 4) (i32.const 1024) (i32.const 4096)))
    (if (i32.gt_s (local.get $n) (i32.const 0)) (then (call $output (i32.const 1024) (local.get $n)))))

  (func (export "who")
    (call $output (i32.const 1024) (call $caller (i32.const 1024) (i32.const 4096))))

  (func (export "trap") (unreachable))

  (func (export "spin") (loop (br 0)))

  (func (export "migrate")
    (call $put (i32.const 64) (i32.const 8) (i32.const 64) (i32.const 8))
    (call $emit (i32.const 64) (i32.const 8) (i32.const 8) (i32.const 4))))
