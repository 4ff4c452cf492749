/// The cost of one request, summed over all nodes.
struct PerRequestCost: Equatable {
  let load: String
  let instructions: Int
  /// Runtime and allocator call counts are reported, but not checked against the baseline.
  let retains: Int
  let releases: Int
  let allocations: Int
}

extension PerRequestCost {
  /// Divides a profile that covers `requests` requests into the cost of one.
  init(_ load: String, of profile: CallgrindProfile, requests: Int) {
    func callsPerRequest(_ names: [String]) -> Int {
      (profile.calls(of: names) + requests / 2) / requests
    }
    self.init(
      load: load, instructions: (profile.total + requests / 2) / requests,
      retains: callsPerRequest(["swift_retain", "swift_retain_n", "swift_bridgeObjectRetain"]),
      releases: callsPerRequest(["swift_release", "swift_release_n", "swift_bridgeObjectRelease"]),
      allocations: callsPerRequest([
        "malloc", "calloc", "realloc", "aligned_alloc", "posix_memalign",
      ]))
  }
}
