internal import BinaryCodec
internal import Glibc

/// Converts text from another encoding to UTF-8 incrementally, using iconv(3).
package final class TextDecoder {
  /// The input is not valid in its encoding.
  package struct InvalidByteError: Error, Equatable {
    /// The byte offset from the start of the input.
    let at: Int
  }

  private let converter: iconv_t
  /// The leading bytes of a character that continues in the next chunk.
  private var rest: [UInt8] = []
  private var taken = 0

  /// Returns nil if this system does not support the encoding.
  package init?(_ encoding: TextEncoding) {
    guard let converter = iconv_open("UTF-8", encoding.name), Int(bitPattern: converter) != -1
    else { return nil }
    self.converter = converter
  }

  deinit { iconv_close(converter) }

  /// Converts the next chunk to UTF-8. An incomplete character waits for the following chunk.
  package func decode(_ chunk: [UInt8]) throws(InvalidByteError) -> [UInt8] {
    var input = rest + chunk
    var output: [UInt8] = []
    var from = 0
    while from < input.count {
      let step = convert(&input, from: from)
      output += step.text
      from += step.taken
      switch step.errno {
      // The output buffer is full.
      case E2BIG: continue
      case EILSEQ: throw InvalidByteError(at: taken + from)
      default: break
      }
      if step.errno != 0 || step.taken == 0 { break }
    }
    taken += from
    rest = Array(input[from...])
    return output
  }

  /// Throws if the input ended in the middle of a character.
  func finish() throws(InvalidByteError) {
    guard rest.isEmpty else { throw InvalidByteError(at: taken) }
  }

  /// Calls iconv once. The output buffer has four bytes per input byte, because a UTF-8 character
  /// is at most four bytes long.
  private func convert(
    _ input: inout [UInt8], from: Int
  ) -> (text: [UInt8], taken: Int, errno: CInt) {
    var taken = 0
    var error: CInt = 0
    let capacity = (input.count - from) * 4 + 16
    let text = [UInt8](unsafeUninitializedCapacity: capacity) { output, filled in
      input.withUnsafeMutableBytes { bytes in
        output.withMemoryRebound(to: CChar.self) { output in
          var next = bytes.baseAddress?.advanced(by: from).assumingMemoryBound(to: CChar.self)
          var remaining = bytes.count - from
          var destination = output.baseAddress
          var free = capacity
          if iconv(converter, &next, &remaining, &destination, &free) == -1 { error = errno }
          taken = bytes.count - from - remaining
          filled = capacity - free
        }
      }
    }
    return (text, taken, error)
  }
}
