/// The callgrind profiles of one run, grouped by load.
struct WorkloadProfiles {
  struct LoadProfile {
    let cost: PerRequestCost
    /// The profile of the longer phase minus that of the shorter one, which cancels fixed costs.
    let profile: CallgrindProfile
    let requests: Int
  }

  let loads: [LoadProfile]

  enum ProfileError: Error {
    /// The run did not finish, or valgrind did not see the phase markers.
    case missing(part: Int)
  }

  /// - Parameter path: valgrind wrote `path.1`, `path.2` and so on, and the last one to `path`.
  init(at path: String) throws {
    try self.init { part in
      (try? TextFile.read("\(path).\(part)")).map { CallgrindProfile($0) }
    }
  }

  // A marker precedes and follows each phase, so the phases are in dumps 2, 4 and so on.
  init(_ profileOfPart: (_ part: Int) throws -> CallgrindProfile?) throws {
    var loads: [LoadProfile] = []
    for index in stride(from: 0, to: Workload.phases.count, by: 2) {
      let (short, long) = (Workload.phases[index], Workload.phases[index + 1])
      let parts = [2 * index + 2, 2 * index + 4]
      guard let first = try profileOfPart(parts[0]), first.part == parts[0] else {
        throw ProfileError.missing(part: parts[0])
      }
      guard let second = try profileOfPart(parts[1]), second.part == parts[1] else {
        throw ProfileError.missing(part: parts[1])
      }
      let requests = long.requests - short.requests
      let profile = second.subtracting(first)
      let cost = PerRequestCost(long.load.rawValue, of: profile, requests: requests)
      loads.append(LoadProfile(cost: cost, profile: profile, requests: requests))
    }
    self.loads = loads
  }
}
