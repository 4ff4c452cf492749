import TestTraits
import Testing

/// Tests of the binaries with real processes, sockets and disks. They run serially because each
/// starts its own cluster.
@Suite(
  "End to end", .serialized, .timeLimit(.minutes(3)), .watchdog(after: .seconds(240)),
  .realClusters, .realTime)
enum EndToEnd {}
