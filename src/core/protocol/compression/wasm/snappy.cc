// Exports the functions of Google's Snappy for raw blocks.
#include "codec.h"
#include <cstdlib>
#include <snappy-c.h>

int codec_compress(char *to, int room, const char *from, int length, int level) {
  size_t written = room;
  return snappy_compress(from, length, to, &written) == SNAPPY_OK ? written : -1;
}

int codec_decompress(char *to, int room, const char *from, int length) {
  size_t written = room;
  return snappy_uncompress(from, length, to, &written) == SNAPPY_OK ? written : -1;
}

// The C++ library would print a message here, and the module would need imports for that.
extern "C" void abort_message(const char *, ...) { abort(); }
namespace std {
inline namespace _LIBCPP_ABI_NAMESPACE {
void __libcpp_verbose_abort(const char *, ...) { abort(); }
}
}
