import ArgumentParser
import ClientProtocol
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient
@testable import kvctl

@Suite("kvctl address pin and unpin")
struct PinCommandTests {
  private func address(_ pin: AddressPinState?, _ state: ServiceAddressCondition.State)
    -> ServiceAddressList.Address
  {
    var address = ServiceAddressList.Address()
    (address.address, address.holder, address.pin) = ("10.0.0.80", NodeID(2), pin)
    address.condition = ServiceAddressCondition(state)
    return address
  }

  @Test("--host-is-off must name the holder, which must not be serving")
  func hostIsOff() throws {
    func rejection(_ node: String, _ found: ServiceAddressList.Address) throws -> String? {
      let command = try AddressUnpinCommand.parse(["db", "--host-is-off", node])
      do { try command.checkHostIsOff(for: found) } catch { return error.message }
      return nil
    }
    for pin in AddressPinState.allCases {
      #expect(try rejection("1", address(pin, .unknown)) == "10.0.0.80 is pinned to node 2, not 1")
      #expect(try rejection("2", address(pin, .serving))?.contains("is not off") == true)
      #expect(try rejection("2", address(pin, .unknown)) == nil)
      #expect(try rejection("2", address(pin, .down)) == nil)
    }
    // A repeated command finds the address on its next holder.
    #expect(try rejection("1", address(nil, .serving)) == nil)
    #expect(throws: (any Error).self) {
      try AddressUnpinCommand.parse(["db", "--host-is-off", "2", "--force"])
    }
  }

  @Test("address ls shows a pending unpin", arguments: [AddressPinState.pinned, .unpinning])
  func listing(pin: AddressPinState) {
    let list = ServiceAddressList(addresses: [address(pin, .unknown)], nodes: [])
    for lines in [list.lines(at: .zero), list.wideTable.lines] {
      #expect(lines[1].contains("2, \(pin.rawValue)"))
    }
  }

  @Test("an error without a quorum names the next step")
  func advice() {
    func message(_ code: ClientError.Code, _ cause: ClientError.Cause?, isForced: Bool) -> String {
      ClientError(code, "x", outcome: .notApplied, retryable: true, cause: cause)
        .withPinAdvice(command: "unpin", isForced: isForced).message
    }
    #expect(message(.noQuorum, nil, isForced: false).contains("--force in kvctl address unpin"))
    #expect(message(.noQuorum, .credentialsUnverified, isForced: true).hasSuffix("without --user"))
    #expect(message(.notFound, nil, isForced: false) == "x")
    #expect(message(.connectionLost, .tlsRejected, isForced: false) == "x")
    #expect(message(.timeout, nil, isForced: true) == "x")
  }
}
