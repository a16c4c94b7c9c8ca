//go:build cgo && linux

package malloc

// The store's block cache and memtables come from C's allocator. glibc's has an arena for each thread: blocks that are freed in one
// and needed in another make it hold much more than the caches do. So it gets one arena, before there are threads, and gives memtables
// back at once. Other C libraries have no mallopt, and what the environment says (MALLOC_ARENA_MAX) stands.

// #include <stddef.h>
// #include <stdlib.h>
//
// extern int mallopt(int, int) __attribute__((weak));
//
// __attribute__((constructor)) static void keep_together(void) {
// 	if (mallopt == NULL || getenv("MALLOC_ARENA_MAX") != NULL) return;
// 	mallopt(-8, 1);       // M_ARENA_MAX
// 	mallopt(-3, 1 << 20); // M_MMAP_THRESHOLD
// }
import "C"
