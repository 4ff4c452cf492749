import FuzzTargets
import Glibc

/// Runs libFuzzer on the target that QUOIN_FUZZ_TARGET names, or lists the targets. SwiftPM
/// requires this entry point in place of libFuzzer's own.
@main
enum Fuzzer {
  fileprivate static let target = getenv("QUOIN_FUZZ_TARGET")
    .flatMap { FuzzTarget(rawValue: String(cString: $0)) }

  static func main() {
    guard target != nil else {
      return print(FuzzTarget.allCases.map(\.rawValue).joined(separator: " "))
    }
    var (count, arguments) = (CommandLine.argc, CommandLine.unsafeArgv)
    exit(runDriver(&count, &arguments, testOneInput))
  }
}

@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ size: Int) -> Int32 {
  Fuzzer.target?.run(Array(UnsafeBufferPointer(start: bytes, count: size)))
  return 0
}

@_silgen_name("LLVMFuzzerRunDriver")
private func runDriver(
  _ count: UnsafeMutablePointer<Int32>,
  _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ test: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32
