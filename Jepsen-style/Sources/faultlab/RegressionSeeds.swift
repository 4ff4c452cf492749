import ArgumentParser
import Foundation
import SimulatedWorld

/// Reads the file of seeds that reach rare situations.
enum RegressionSeeds {
  static func read(_ path: String) throws -> [RegressionSeed] {
    let bytes: Data
    do { bytes = try Data(contentsOf: URL(fileURLWithPath: path)) } catch {
      throw ValidationError("\(path) cannot be read: \(error.localizedDescription)")
    }
    do throws(RegressionSeed.ParseError) {
      return try RegressionSeed.parse(String(decoding: bytes, as: UTF8.self))
    } catch {
      throw ValidationError("\(path): \(error)")
    }
  }
}
