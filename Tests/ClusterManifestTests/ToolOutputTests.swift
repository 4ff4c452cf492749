import AddressDefinition
import Testing

@testable import ClusterManifest

@Suite("A manifest that a tool has written")
struct ToolOutputTests {
  private func manifest(_ text: String) throws -> Manifest {
    try Manifest(parsing: Array(text.utf8)[...])
  }

  @Test("it means the same as its plain form")
  func forms() throws {
    let written = try manifest(
      """
      ---
      x-web: &web {port: 80, protocol: TCP, backend_check: TCP, x-note: shared}
      addresses:
      - address: 10.0.0.1
        failback: 1m30s
        balancers: [{<<: *web, backends: ["10.1.0.1:80"]}]
      ---

      """)
    let plain = try manifest(
      """
      addresses:
      - {address: 10.0.0.1, failback: 90s, balancers: [{port: 80, backends: ["10.1.0.1:80"]}]}

      """)
    #expect(written.addresses?.map(\.definition) == plain.addresses?.map(\.definition))
    #expect(written.addresses?.count == 1 && written.warnings.isEmpty)
  }

  @Test("a section with only comments is not managed")
  func warnings() throws {
    let file = try manifest("users:\n  # - name: ann\n")
    #expect(file.users == nil && file.warnings.count == 1)
  }
}
