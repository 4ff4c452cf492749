internal import BinaryCodec
internal import Glibc

/// Turns text of another encoding into UTF-8, chunk by chunk: iconv(3), which knows what Windows,
/// old systems and other alphabets use.
package final class TextDecoder {
  /// The input does not fit its encoding.
  package struct InvalidByte: Error, Equatable {
    /// Counted from the start of all that was decoded.
    let at: Int
  }

  private let converter: iconv_t
  /// The start of a letter whose end the next chunk brings.
  private var rest: [UInt8] = []
  private var taken = 0

  /// Nil when there is no such encoding here.
  package init?(_ encoding: TextEncoding) {
    guard let converter = iconv_open("UTF-8", encoding.name), Int(bitPattern: converter) != -1
    else { return nil }
    self.converter = converter
  }

  deinit { iconv_close(converter) }

  /// Converts the next chunk to UTF-8. An incomplete character waits for the following chunk.
  package func decode(_ chunk: [UInt8]) throws(InvalidByte) -> [UInt8] {
    var input = rest + chunk
    var output: [UInt8] = []
    var from = 0
    while from < input.count {
      let step = convert(&input, from: from)
      output += step.text
      from += step.taken
      switch step.errno {
      // More than there was room for.
      case E2BIG: continue
      case EILSEQ: throw InvalidByte(at: taken + from)
      default: break
      }
      if step.errno != 0 || step.taken == 0 { break }
    }
    taken += from
    rest = Array(input[from...])
    return output
  }

  /// Refuses an end in the middle of a letter.
  func finish() throws(InvalidByte) {
    guard rest.isEmpty else { throw InvalidByte(at: taken) }
  }

  /// What one call makes of the input: at most four bytes for each, as UTF-8 has them.
  private func convert(
    _ input: inout [UInt8], from: Int
  ) -> (text: [UInt8], taken: Int, errno: CInt) {
    var taken = 0
    var fault: CInt = 0
    let room = (input.count - from) * 4 + 16
    let text = [UInt8](unsafeUninitializedCapacity: room) { output, filled in
      input.withUnsafeMutableBytes { bytes in
        output.withMemoryRebound(to: CChar.self) { output in
          var next = bytes.baseAddress?.advanced(by: from).assumingMemoryBound(to: CChar.self)
          var left = bytes.count - from
          var place = output.baseAddress
          var free = room
          if iconv(converter, &next, &left, &place, &free) == -1 { fault = errno }
          taken = bytes.count - from - left
          filled = room - free
        }
      }
    }
    return (text, taken, fault)
  }
}
