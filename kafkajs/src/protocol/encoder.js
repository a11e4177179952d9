// Writes the basic types of Kafka's protocol, for SASL mechanisms and assigners that use this file of kafkajs.
function integer(value, bytes) {
  const all = Buffer.alloc(8)
  all.writeBigInt64BE(BigInt(String(value)))
  return all.subarray(-bytes)
}

function withLength(value, lengthBytes) {
  if (value === null || value === undefined) return integer(-1, lengthBytes)
  const bytes = Buffer.isBuffer(value) ? value : Buffer.from(String(value))
  return Buffer.concat([integer(bytes.length, lengthBytes), bytes])
}

const encodings = {
  Int8: (value) => integer(value, 1),
  Int16: (value) => integer(value, 2),
  Int32: (value) => integer(value, 4),
  Int64: (value) => integer(value, 8),
  Boolean: (value) => Buffer.of(value ? 1 : 0),
  String: (value) => withLength(value, 2),
  Bytes: (value) => withLength(value, 4),
  Buffer: (value) => Buffer.from(value),
  Encoder: (value) => value.buffer,
}
const elementTypes = { int32: "Int32", number: "Int32", string: "String", object: "Encoder" }

class Encoder {
  pieces = []

  get buffer() {
    return Buffer.concat(this.pieces)
  }

  size() {
    return this.buffer.length
  }

  writeArray(values, type) {
    this.writeInt32(values.length)
    for (const value of values) this[`write${elementTypes[type ?? typeof value]}`](value)
    return this
  }
}

for (const [type, encode] of Object.entries(encodings))
  Encoder.prototype[`write${type}`] = function (value) {
    this.pieces.push(encode(value))
    return this
  }

module.exports = Encoder
