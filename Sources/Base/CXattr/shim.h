// Swift's Glibc module omits this header.
#include <sys/xattr.h>
