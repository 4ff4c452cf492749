import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Fencing tokens of service addresses")
struct FencingTokenTests {
  private let service: ServiceAddress
  private var store = Store()
  private let next = ServiceAddressOperation.Assignment(
    node: NodeID(1), runID: 1, releaseDelay: .zero, reason: .free)

  init() throws {
    service = ServiceAddress(try #require(IPAddress("10.0.0.1")), name: "web", policy: .spread)
    store.raise(to: FeatureLevel(6))
    store.apply(.service(.define(service)))
  }

  private var hold: AddressAssignment? { store.services.entries[service.address]?.hold }

  private mutating func assign(at time: UInt64) -> UInt64? {
    store.apply(.service(.pass(service.address, over: hold?.number, next: next)), time: time)
    return hold?.token
  }

  private mutating func adopt(_ token: UInt64) -> CommandResult.Outcome {
    var next = next
    next.pinToken = token
    let change = AddressPinChange.adopt(over: hold?.number, next, isForced: true)
    return store.apply(.service(.pin(service.address, change)), time: 1000).outcome
  }

  @Test("below level 7, the token is the log index, and no forced pin changes that")
  mutating func levelSix() {
    #expect(assign(at: 1000) == nil && hold?.number == store.appliedIndex.number)
    #expect(adopt(1 << 50) == .refused(.malformed))
  }

  @Test("a token follows the time, so that it also grows after a restore")
  mutating func restore() throws {
    store.raise(to: .timeBasedFencingTokens)
    #expect(assign(at: 1000) == 1_000_000)
    let backup = try store.restored()
    for _ in 0..<5 { _ = assign(at: 2000) }
    #expect(hold?.token == 2_000_004)
    store = backup
    #expect(hold?.token == 1_000_000 && assign(at: 3000) == 3_000_000)
  }

  @Test("the last token outlives its address and a snapshot")
  mutating func removal() throws {
    store.raise(to: .timeBasedFencingTokens)
    #expect(assign(at: 1000) == 1_000_000)
    store.apply(.service(.remove(service.address)), time: 1000)
    #expect(assign(at: 1000) == nil && store.services.entries.isEmpty)
    store = try store.restored()
    store.apply(.service(.define(service)), time: 1000)
    #expect(assign(at: 1000) == 1_000_001)
  }

  @Test("an adopted pin raises the floor, even if its host's clock was ahead")
  mutating func adoption() {
    store.raise(to: .timeBasedFencingTokens)
    #expect(adopt(9_000_000) == .serviceChanged && hold?.token == 9_000_001)
  }

  @Test("no clock takes a token to 2^53", arguments: [9_007_199_254_740, 1 << 62] as [UInt64])
  mutating func limit(time: UInt64) throws {
    store.raise(to: .timeBasedFencingTokens)
    #expect(assign(at: 1000) == 1_000_000)
    #expect(assign(at: time) == 1_000_001)
    #expect(adopt(.max) == .serviceChanged && hold?.token == 1_000_002)
  }
}
