import ClusterHealth
import Testing

@testable import ClientProtocol

@Suite("The assessment of a restored copy")
struct RestoredCopyAssessmentTests {
  private func status(disabledOn ids: [Int]) -> ClusterStatus {
    var status = healthyCluster()
    status.addresses = [AddressSummary("10.0.0.80", name: "web", .init(.down), holder: nil)]
    for id in ids { status.report(.addressesDisabled, on: id) }
    return status
  }

  @Test("an address without a holder is no outage while all nodes have disabled it")
  func intended() {
    let copy = ClusterAssessment(status(disabledOn: [1, 2, 3]))
    #expect(copy.verdict == .degraded)
    #expect(copy.problems.allSatisfy { $0.code == .addressesDisabled })
    #expect(ClusterAssessment(status(disabledOn: [1, 2])).verdict == .addressDown)
  }
}
