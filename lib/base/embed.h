/* SPDX-License-Identifier: MIT */
/* Puts a text file of the source tree, such as a shell script, into the program. */
#ifndef ORDEAL_LIB_EMBED_H
#define ORDEAL_LIB_EMBED_H

/*
 * Defines `const char name[]`, NUL-terminated. The path is relative to the top of the tree. The
 * Makefile rebuilds an object when a *.sh or *.py file in its source's directory changes.
 */
#define EMBED_TEXT(name, path)                                                                     \
    __asm__(".pushsection .rodata\n.global " #name "\n.hidden " #name "\n" #name                   \
            ":\n.incbin \"" path "\"\n.byte 0\n.popsection");                                      \
    extern const char name[]

#endif
