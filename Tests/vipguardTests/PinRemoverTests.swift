import Foundation
import NetworkTypes
import Testing

@testable import AddressGuard

@Suite("vipguard --unpin")
struct PinRemoverTests {
  @Test("fails for an address without a pin, whatever else it has removed")
  func mistyped() throws {
    let socket = NSTemporaryDirectory() + "/unpin-\(UUID())"
    let (pinned, typo) = (try #require(IPAddress("fd00::1")), try #require(IPAddress("fd00::2")))
    func run(_ selection: [IPAddress]?) throws {
      try PinRemover.run(
        selection, socket: socket, stopUnits: { _, _ in [] },
        unpin: { isSelected in [isSelected(pinned) ? "removed a pin" : "removed a stale table"] })
    }
    for selection in [[typo], [pinned, typo]] {
      let error = #expect(throws: SystemError.self) { try run(selection) }
      #expect(error?.description.contains("no pin of fd00::2;") == true)
    }
    try run([pinned])
    try run(nil)
  }
}
