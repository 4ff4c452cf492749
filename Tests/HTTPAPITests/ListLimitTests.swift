import BinaryCodec
import ClientProtocol
import Testing

@testable import HTTPAPI

/// The inputs are malformed after the limit, so a parser that reads on reports another error.
@Suite("Request parsers stop at the limit of a list")
struct ListLimitTests {
  private func body(_ name: String, _ count: Int, end: String) -> Bytes {
    let items = repeatElement(#""1""#, count: count).joined(separator: ",")
    return Bytes(#"{"\#(name)":[\#(items)\#(end)"#.utf8)
  }

  @Test("the leases of a renewal are limited")
  func leases() throws {
    let limit = Limits.leasesPerRenewal
    #expect(try LeaseRequestBody.parseLeaseIDs(body("leases", limit, end: "]}")).count == limit)
    let error = #expect(throws: ClientError.self) {
      try LeaseRequestBody.parseLeaseIDs(body("leases", limit, end: ",!"))
    }
    #expect(error?.message.contains("1 to \(limit) leases") == true)
  }

  @Test("the roles of a new user are limited")
  func roles() throws {
    func parse(end: String) throws -> AuthRequestBody {
      try AuthRequestBody(
        body("roles", Limits.maxRolesOfNewUser, end: end), allowing: [.roles], like: "")
    }
    #expect(try parse(end: "]}").roles.count == Limits.maxRolesOfNewUser)
    #expect(throws: ClientError(.auth(.tooMany))) { try parse(end: ",!") }
  }

  @Test("the keys of a read are limited")
  func keys() throws {
    let query = Bytes(String(repeating: "key=a&&", count: Limits.keysPerRead).utf8)
    #expect(try QueryParameters(query: query, allowed: [.keys]).names.count == Limits.keysPerRead)
    let error = #expect(throws: ClientError.self) {
      try QueryParameters(query: query + "key=a&unknown".utf8, allowed: [.keys])
    }
    #expect(error?.code == .tooLarge)
  }
}
