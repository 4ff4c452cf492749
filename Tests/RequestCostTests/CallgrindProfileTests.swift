import Testing

@testable import RequestCost

@Suite("Callgrind profiles")
struct CallgrindProfileTests {
  private let text = """
    # callgrind format
    part: 4
    positions: line
    events: Ir

    fl=(1) ???
    fn=(1) main
    0 100
    cob=(2) libc
    cfn=(2) malloc
    calls=3 0
    0 60
    +3 7
    cfn=(3) $s3put
    calls=2 0
    * 900

    fn=(2)
    0 60

    fn=(3)
    0 880
    cfn=(2)
    calls=1 0
    0 20
    totals: 1067
    """

  @Test("a function's own costs are those outside its calls")
  func selfCost() {
    let profile = CallgrindProfile(text)
    #expect(profile.part == 4 && profile.total == 1067)
    #expect(profile.functions["main"]?.selfCost == 107)
    #expect(profile.functions["$s3put"]?.selfCost == 880)
    #expect(profile.functions.values.reduce(0) { $0 + $1.selfCost } == 1047)
  }

  @Test("call counts are summed over callers, and compressed names are resolved")
  func calls() {
    let profile = CallgrindProfile(text)
    #expect(profile.calls(of: ["malloc"]) == 4)
    #expect(profile.calls(of: ["malloc", "$s3put", "nowhere"]) == 6)
  }

  @Test("profiles are subtracted function by function")
  func difference() {
    let rest = CallgrindProfile(text + "\nfn=(2)\n0 40\ntotals: 2000").subtracting(
      CallgrindProfile(text))
    #expect(rest.total == 933)
    #expect(rest.functions["malloc"]?.selfCost == 40 && rest.functions["main"]?.selfCost == 0)
  }

  @Test("a workload's cost is the difference between its two phases, per request")
  func costPerRequest() throws {
    let costs = try WorkloadProfiles { part in
      CallgrindProfile(
        """
        part: \(part)
        cfn=(2) malloc
        calls=\(part * 512) 0
        totals: \(part * part * 512)
        """)
    }
    #expect(
      costs.loads.map(\.cost.load) == [
        "put", "get", "put-64", "get-64", "quota", "quota-64", "10k-64",
      ])
    // Each workload's cost is the difference between two dumps: 2 and 4, 6 and 8, and so on.
    #expect(costs.loads.map(\.cost.instructions) == [12, 28, 44, 60, 76, 92, 4 * 108])
    #expect(costs.loads.map(\.cost.allocations) == [2, 2, 2, 2, 2, 2, 8])
  }

  @Test("a run that ended early is an error")
  func missing() {
    #expect(throws: WorkloadProfiles.ProfileError.self) {
      try WorkloadProfiles { part in
        part > 8 ? nil : CallgrindProfile("part: \(part)\ntotals: \(part)")
      }
    }
  }
}
