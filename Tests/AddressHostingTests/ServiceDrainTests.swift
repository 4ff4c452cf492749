import AddressOwnership
import Determinism
import GuardProtocol
import RaftTypes
import Testing

@Suite("Draining a service address")
struct ServiceDrainTests {
  @Test("a recalled address drains before it is released and its unit stopped")
  func planned() throws {
    let host = try ScriptedHost.withUnit()
    host.hold()
    host.perform(.release(7))
    #expect(host.requests.last == .drain(Term(7)))
    host.wait(.milliseconds(100))
    #expect(host.requests.suffix(2) == [.release(Term(7)), .release(Term(7))])
  }

  @Test("an address whose lease is ending is released at once")
  func expiring() throws {
    let host = try ScriptedHost()
    host.hold(for: .milliseconds(10))
    host.perform(.release(7))
    #expect(host.requests.last == .release(Term(7)) && !host.requests.contains(.drain(Term(7))))
  }

  @Test("losing the address during the drain stops the unit at once")
  func lost() throws {
    let host = try ScriptedHost.withUnit()
    host.hold()
    host.perform(.release(7))
    host.reply(.lost(Term(7), .carrier))
    #expect(host.requests.last == .release(Term(7)))
  }
}
