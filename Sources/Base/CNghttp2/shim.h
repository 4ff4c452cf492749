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

// Version 1.49 added the priorities of RFC 9218. Without them, streams share the connection equally
// by the default weights of RFC 7540.
#if NGHTTP2_VERSION_NUM < 0x013100
typedef struct {
  uint32_t urgency;
  int inc;
} nghttp2_extpri;
#endif
int nghttp2_session_change_extpri_stream_priority(nghttp2_session *, int32_t,
                                                  const nghttp2_extpri *, int)
    __attribute__((weak));

static inline int nghttp2_has_extensible_priorities(void) {
  return nghttp2_session_change_extpri_stream_priority != NULL;
}

// Incremental streams share the connection equally. By default, the oldest would starve others.
static inline int nghttp2_make_incremental(nghttp2_session *session, int32_t stream) {
  const nghttp2_extpri priority = {.urgency = 3, .inc = 1};
  if (!nghttp2_has_extensible_priorities()) return 0;
  return nghttp2_session_change_extpri_stream_priority(session, stream, &priority, 1);
}
