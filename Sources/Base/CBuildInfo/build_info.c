#include "CBuildInfo.h"

#include "CProcess.h"

const char *build_version(void) {
#ifdef QUOIN_COMMIT
  return QUOIN_VERSION " (" QUOIN_COMMIT ")";
#else
  return QUOIN_VERSION;
#endif
}
