public import BinaryCodec

/// Read or write access to a key range.
public struct Permission: Hashable, Sendable {
  /// Reading, writing, or both.
  public enum Access: UInt8, CaseIterable, Hashable, Sendable {
    case read = 1
    case write = 2
    case readAndWrite = 3

    public var reads: Bool { self != .write }
    public var writes: Bool { self != .read }
  }

  public var range: KeyRange
  public var access: Access

  public init(_ access: Access, on range: KeyRange) {
    self.range = range
    self.access = access
  }
}

/// The stored data for verifying a password. The record alone is not enough to log in.
///
/// A key pair is derived from the password and `salt`, and only the public key is stored. At login,
/// the node that receives the password derives the private key and signs a token. Every node can
/// then verify that token with the public key.
public struct PasswordRecord: Hashable, Sendable {
  public var salt: Bytes
  /// The scrypt cost: N = 2^`cost`, p = `passes` and r = 8.
  public var cost: UInt8
  public var passes: UInt8
  public var publicKey: Bytes

  public init(salt: Bytes, cost: UInt8, passes: UInt8, publicKey: Bytes) {
    self.salt = salt
    self.cost = cost
    self.passes = passes
    self.publicKey = publicKey
  }
}

extension Permission: BinaryCoded {
  public var encodedSize: Int { 1 + range.encodedSize }

  public func write(to writer: inout ByteWriter) {
    writer.write(access.rawValue)
    range.write(to: &writer)
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    guard let access = Access(rawValue: code) else {
      throw .unknown("permission", value: UInt64(code))
    }
    self.init(access, on: try KeyRange(from: &reader))
  }
}

extension PasswordRecord: BinaryCoded {
  public var encodedSize: Int { 10 + salt.count + publicKey.count }

  public func write(to writer: inout ByteWriter) {
    writer.write(sized: salt)
    writer.write(cost)
    writer.write(passes)
    writer.write(sized: publicKey)
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      salt: try reader.readSized(limit: Limits.secret), cost: try reader.readUInt8(),
      passes: try reader.readUInt8(), publicKey: try reader.readSized(limit: Limits.secret))
  }
}
