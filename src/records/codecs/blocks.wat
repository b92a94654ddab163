;; Decoders for the blocks of LZ4 and snappy, which accept exactly what those in lz4-block.ts and
;; snappy-block.ts accept. After a change, run `node scripts/assemble.ts`.
;;
;; Each decodes [$at, $end) to [$out, $limit), and returns the end of the output, or -1. Copies go
;; in steps of 16 bytes, and may read and write 32 bytes beyond their end. They are written out
;; each time to save a call.
(module
  (memory (export "memory") 256 256)

  ;; A match that is longer than its distance repeats itself.
  (func $repeat (param $from i32) (param $out i32) (param $length i32)
    (local $end i32) (local $step i32)
    (local.set $end (i32.add (local.get $out) (local.get $length)))
    (if (i32.lt_u (local.get $length) (i32.const 64))
      (then
        (loop $bytes
          (i32.store8 (local.get $out) (i32.load8_u (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 1)))
          (local.set $out (i32.add (local.get $out) (i32.const 1)))
          (br_if $bytes (i32.lt_u (local.get $out) (local.get $end))))
        (return)))
    ;; Each copy doubles what can be copied next.
    (loop $double
      (local.set $step (i32.sub (local.get $out) (local.get $from)))
      (if (i32.gt_u (local.get $step) (i32.sub (local.get $end) (local.get $out)))
        (then (local.set $step (i32.sub (local.get $end) (local.get $out)))))
      (memory.copy (local.get $out) (local.get $from) (local.get $step))
      (local.set $out (i32.add (local.get $out) (local.get $step)))
      (br_if $double (i32.lt_u (local.get $out) (local.get $end)))))

  (func (export "lz4") (param $at i32) (param $end i32) (param $out i32) (param $limit i32)
    (result i32)
    (local $start i32) (local $token i32) (local $length i32) (local $byte i32)
    (local $distance i32) (local $from i32) (local $done i32)
    (local.set $start (local.get $out))
    (block $broken
      (loop $sequence
        (br_if $broken (i32.ge_u (local.get $at) (local.get $end)))
        (local.set $token (i32.load8_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))

        ;; Copies the literals.
        (local.set $length (i32.shr_u (local.get $token) (i32.const 4)))
        (if (i32.eq (local.get $length) (i32.const 15))
          (then
            (loop $longer
              (br_if $broken (i32.ge_u (local.get $at) (local.get $end)))
              (local.set $byte (i32.load8_u (local.get $at)))
              (local.set $at (i32.add (local.get $at) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $longer (i32.eq (local.get $byte) (i32.const 255))))
            (br_if $broken (i32.gt_u (i32.add (local.get $at) (local.get $length)) (local.get $end)))
            (br_if $broken
              (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $limit)))
            (local.set $done (i32.const 16))
            (loop $copy
              (v128.store (i32.add (local.get $out) (local.get $done))
                (v128.load (i32.add (local.get $at) (local.get $done))))
              (local.set $done (i32.add (local.get $done) (i32.const 16)))
              (br_if $copy (i32.lt_u (local.get $done) (local.get $length))))))
        (v128.store (local.get $out) (v128.load (local.get $at)))
        (local.set $at (i32.add (local.get $at) (local.get $length)))
        (local.set $out (i32.add (local.get $out) (local.get $length)))
        (if (i32.gt_u (i32.add (local.get $at) (i32.const 2)) (local.get $end))
          (then
            (br_if $broken (i32.ne (local.get $at) (local.get $end)))
            (br_if $broken (i32.gt_u (local.get $out) (local.get $limit)))
            (return (local.get $out))))

        ;; Copies the match.
        (local.set $distance (i32.load16_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 2)))
        (local.set $length (i32.add (i32.and (local.get $token) (i32.const 15)) (i32.const 4)))
        (if (i32.eq (local.get $length) (i32.const 19))
          (then
            (loop $longer
              (br_if $broken (i32.ge_u (local.get $at) (local.get $end)))
              (local.set $byte (i32.load8_u (local.get $at)))
              (local.set $at (i32.add (local.get $at) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $longer (i32.eq (local.get $byte) (i32.const 255))))))
        ;; Subtracting 1 makes the invalid distance 0 wrap around, so one check refuses it too.
        (br_if $broken
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1))
            (i32.sub (local.get $out) (local.get $start))))
        (br_if $broken (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $limit)))
        (local.set $from (i32.sub (local.get $out) (local.get $distance)))
        (if (i32.lt_u (local.get $distance) (local.get $length))
          (then (call $repeat (local.get $from) (local.get $out) (local.get $length)))
          (else
            (v128.store (local.get $out) (v128.load (local.get $from)))
            (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $from)))
            (if (i32.gt_u (local.get $length) (i32.const 32))
              (then
                (local.set $done (i32.const 32))
                (loop $copy
                  (v128.store (i32.add (local.get $out) (local.get $done))
                    (v128.load (i32.add (local.get $from) (local.get $done))))
                  (local.set $done (i32.add (local.get $done) (i32.const 16)))
                  (br_if $copy (i32.lt_u (local.get $done) (local.get $length))))))))
        (local.set $out (i32.add (local.get $out) (local.get $length)))
        (br $sequence)))
    (i32.const -1))

  (func (export "snappy") (param $at i32) (param $end i32) (param $out i32) (param $limit i32)
    (result i32)
    (local $start i32) (local $tag i32) (local $length i32) (local $width i32)
    (local $distance i32) (local $from i32) (local $done i32)
    (local.set $start (local.get $out))
    (block $broken
      (loop $element
        (if (i32.ge_u (local.get $at) (local.get $end))
          (then
            ;; The last element may have reached beyond the end.
            (br_if $broken (i32.ne (local.get $at) (local.get $end)))
            (return (local.get $out))))
        (local.set $tag (i32.load8_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        (local.set $length (i32.add (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 1)))

        ;; Copies the literals.
        (if (i32.eqz (i32.and (local.get $tag) (i32.const 3)))
          (then
            (if (i32.gt_u (local.get $length) (i32.const 60))
              (then
                (local.set $width (i32.sub (local.get $length) (i32.const 60)))
                (local.set $length
                  (i32.and (i32.load (local.get $at))
                    (i32.shr_u (i32.const -1)
                      (i32.sub (i32.const 32) (i32.shl (local.get $width) (i32.const 3))))))
                ;; The length is checked before adding to it can overflow.
                (br_if $broken (i32.ge_u (local.get $length) (local.get $end)))
                (local.set $length (i32.add (local.get $length) (i32.const 1)))
                (local.set $at (i32.add (local.get $at) (local.get $width)))))
            (br_if $broken (i32.gt_u (i32.add (local.get $at) (local.get $length)) (local.get $end)))
            (br_if $broken
              (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $limit)))
            (v128.store (local.get $out) (v128.load (local.get $at)))
            (if (i32.gt_u (local.get $length) (i32.const 16))
              (then
                (local.set $done (i32.const 16))
                (loop $copy
                  (v128.store (i32.add (local.get $out) (local.get $done))
                    (v128.load (i32.add (local.get $at) (local.get $done))))
                  (local.set $done (i32.add (local.get $done) (i32.const 16)))
                  (br_if $copy (i32.lt_u (local.get $done) (local.get $length))))))
            (local.set $at (i32.add (local.get $at) (local.get $length)))
            (local.set $out (i32.add (local.get $out) (local.get $length)))
            (br $element)))

        ;; Match, with a distance in one, two or four bytes. The first two alternate at random, so
        ;; they are told apart without a branch.
        (local.set $width (i32.and (local.get $tag) (i32.const 3)))
        (local.set $distance
          (select
            (i32.load16_u (local.get $at))
            (i32.or (i32.load8_u (local.get $at))
              (i32.shl (i32.shr_u (local.get $tag) (i32.const 5)) (i32.const 8)))
            (i32.and (local.get $tag) (i32.const 2))))
        (local.set $length
          (select
            (local.get $length)
            (i32.add (i32.and (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 7))
              (i32.const 4))
            (i32.and (local.get $tag) (i32.const 2))))
        (if (i32.eq (local.get $width) (i32.const 3))
          (then
            (local.set $distance (i32.load (local.get $at)))
            (local.set $width (i32.const 4))))
        (local.set $at (i32.add (local.get $at) (local.get $width)))
        ;; Subtracting 1 makes the invalid distance 0 wrap around, so one check refuses it too.
        (br_if $broken
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1))
            (i32.sub (local.get $out) (local.get $start))))
        (br_if $broken (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $limit)))
        (local.set $from (i32.sub (local.get $out) (local.get $distance)))
        (if (i32.lt_u (local.get $distance) (local.get $length))
          (then (call $repeat (local.get $from) (local.get $out) (local.get $length)))
          (else
            (v128.store (local.get $out) (v128.load (local.get $from)))
            (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $from)))
            (if (i32.gt_u (local.get $length) (i32.const 32))
              (then
                (v128.store offset=32 (local.get $out) (v128.load offset=32 (local.get $from)))
                (v128.store offset=48 (local.get $out) (v128.load offset=48 (local.get $from)))))))
        (local.set $out (i32.add (local.get $out) (local.get $length)))
        (br $element)))
    (i32.const -1)))
