import ClientProtocol
import Determinism
import JSONText
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Service address definitions")
struct ServiceAddressParserTests {
  private func parse(_ fields: String) throws -> ServiceAddress {
    try ServiceAddressParser.read(Array(#"{"address":"10.0.0.1",\#(fields)}"#.utf8)[...]).0
  }

  @Test(
    "a unit with a network check has a start grace, and needs level 5",
    arguments: [("", 30), (#","start_grace":"5s""#, 5)] as [(String, UInt64)])
  func startGrace(field: String, seconds: UInt64) throws {
    let service = try parse(#""unit":"db","check":"tcp://127.0.0.1:5432""# + field)
    #expect(service.options.startGrace == .seconds(seconds))
    #expect(Command(.service(.define(service))).level == .addressConditions)
    var json = JSONWriter()
    json.writeDefinition(of: service)
    #expect(try ServiceAddressParser.read(json.bytes[...]).0 == service)
  }

  @Test(
    "no other definition has one",
    arguments: [
      #""unit":"db""#, #""unit":"db","check":"program:x""#, #""check":"tcp://127.0.0.1:1""#,
    ])
  func noStartGrace(fields: String) throws {
    #expect(try parse(fields).options.startGrace == nil)
    #expect(throws: ClientError.self) { try parse(fields + #","start_grace":"5s""#) }
  }
}
