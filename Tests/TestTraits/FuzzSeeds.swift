import Glibc

/// Collects the inputs that tests give to a parser, as seeds for `scripts/fuzz --renew`.
package enum FuzzSeeds {
  private static let directory = getenv("QUOIN_FUZZ_SEEDS").map { String(cString: $0) }

  /// Does nothing unless QUOIN_FUZZ_SEEDS names a directory.
  /// - Parameter target: the raw value of a `FuzzTarget`.
  package static func record(_ input: @autoclosure () -> [UInt8], for target: String) {
    guard let directory else { return }
    let bytes = input()
    guard (1...4096).contains(bytes.count) else { return }
    // Equal hashes overwrite each other, which bounds the number of seeds.
    let name = bytes.hashValue.magnitude % 1000
    guard let file = fopen("\(directory)/\(target)/\(name)", "we") else { return }
    fwrite(bytes, 1, bytes.count, file)
    fclose(file)
  }
}
