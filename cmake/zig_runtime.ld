/* zig compiles its runtime libraries on first use, and without -ffile-prefix-map. Their debug information names the
   folder of that build, and would change the build id. This leaves it out; the names of their functions stay. */
SECTIONS {
    /DISCARD/ : {
        *crt1.o(.debug_*)
        */libc.a*(.debug_*)
        */libc_nonshared.a*(.debug_*)
        */libc++.a*(.debug_*)
        */libc++abi.a*(.debug_*)
        */libunwind.a*(.debug_*)
        */libzigc.a*(.debug_*)
        */libcompiler_rt.a*(.debug_*)
    }
} INSERT AFTER .comment;
