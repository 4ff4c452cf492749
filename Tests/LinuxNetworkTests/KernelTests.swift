import TestTraits
import Testing

/// Tests against the real kernel, in private network namespaces. They run serially because they
/// measure milliseconds on a machine that may have only two cores.
@Suite(
  "The kernel", .realTime, .serialized, .timeLimit(.minutes(1)),
  .enabled(
    if: NamespaceLab.isSupported,
    "needs root (CAP_SYS_ADMIN, CAP_NET_ADMIN, CAP_NET_RAW) to make network namespaces"),
  .enabled(
    "needs a kernel with nf_tables and its inet and arp families", NamespaceLab.supportsNFTables))
enum KernelTests {}
