internal import ArgumentParser
internal import ClientProtocol
internal import KeyValueClient

/// A state of the store on the command line. A time always has a unit or a separator, so a bare
/// number is a revision.
enum HistoryPoint {
  case revision(UInt64)
  case time(PointInTime)

  @Sendable static func option(_ text: String) throws -> HistoryPoint {
    guard let number = UInt64(text) else { return .time(try PointInTime.option(text)) }
    guard number > 0 else { throw ValidationError("the first revision is 1") }
    return .revision(number)
  }

  func revision(in client: KeyValueClient) async throws -> Revision {
    switch self {
    case .revision(let number): return Revision(number)
    case .time(let point):
      do throws(ClientError) { return try await client.moment(at: point.time).revision } catch {
        // Exit with 1, because the usual 3 for `notFound` means that no key matches.
        guard error.code == .notFound else { throw error }
        throw CommandFailure(error.message)
      }
    }
  }
}
