#include <nghttp2/nghttp2.h>

// Each of these limits came with its setter, in versions 1.57, 1.61 and 1.67. The references are
// weak, so that the program runs with a library that has only some of them.
void nghttp2_option_set_stream_reset_rate_limit(nghttp2_option *, uint64_t, uint64_t)
    __attribute__((weak));
void nghttp2_option_set_max_continuations(nghttp2_option *, size_t) __attribute__((weak));
void nghttp2_option_set_glitch_rate_limit(nghttp2_option *, uint64_t, uint64_t)
    __attribute__((weak));

static inline void nghttp2_lift_flood_limits(nghttp2_option *options) {
  const uint64_t unlimited = 1ull << 32;
  nghttp2_option_set_max_outbound_ack(options, SIZE_MAX);
  if (nghttp2_option_set_stream_reset_rate_limit)
    nghttp2_option_set_stream_reset_rate_limit(options, unlimited, unlimited);
  if (nghttp2_option_set_max_continuations) nghttp2_option_set_max_continuations(options, SIZE_MAX);
  if (nghttp2_option_set_glitch_rate_limit)
    nghttp2_option_set_glitch_rate_limit(options, unlimited, unlimited);
}
