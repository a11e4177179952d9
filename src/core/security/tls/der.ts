/** Reads and writes DER, the encoding of certificates and key stores. */

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  printableString: 0x13,
  t61String: 0x14,
  ia5String: 0x16,
  utcTime: 0x17,
  generalizedTime: 0x18,
  generalString: 0x1b,
  bmpString: 0x1e,
  sequence: 0x30,
  set: 0x31,
  /** The number of the field is added to these two. */
  implicit: 0x80,
  explicit: 0xa0,
} as const

export class DerError extends Error {
  override name = "DerError"
  constructor() {
    super("the content is incomplete or damaged")
  }
}

/** One encoded value. All members throw `DerError` if the bytes are not what they expect. */
export class Der {
  readonly tag: number
  /** With tag and length. */
  readonly bytes: Buffer
  readonly content: Buffer

  /** Reads the value at the start of `source`. */
  constructor(source: Buffer) {
    const first = source[1] ?? 0
    const start = first > 0x80 ? 2 + first - 0x80 : 2
    if (first === 0x80 || start > 6 || start > source.length) throw new DerError()
    const end = start + (start === 2 ? first : source.readUIntBE(2, start - 2))
    if (end > source.length) throw new DerError()
    this.tag = source[0]!
    this.bytes = source.subarray(0, end)
    this.content = source.subarray(start, end)
  }

  get children(): Der[] {
    const children: Der[] = []
    for (let at = 0; at < this.content.length; at += children.at(-1)!.bytes.length)
      children.push(new Der(this.content.subarray(at)))
    return children
  }

  /** Returns the child with the first index, its child with the second index, and so on. */
  at(...path: readonly number[]): Der {
    return path.reduce((parent: Der, index) => {
      const child = parent.children[index]
      if (child === undefined) throw new DerError()
      return child
    }, this)
  }

  get number(): number {
    if (this.tag !== tags.integer) throw new DerError()
    return this.content.reduce((sum, byte) => sum * 256 + byte, 0)
  }

  get oid(): string {
    const parts: bigint[] = []
    let part = 0n
    for (const byte of this.content) {
      part = (part << 7n) | BigInt(byte & 0x7f)
      if (byte >= 0x80) continue
      parts.push(part)
      part = 0n
    }
    const [first, ...rest] = parts
    if (this.tag !== tags.oid || first === undefined) throw new DerError()
    const root = first < 80n ? first / 40n : 2n
    return [root, first - root * 40n, ...rest].join(".")
  }
}

const digits = (value: number, base: number): number[] =>
  value < base ? [value] : [...digits(Math.floor(value / base), base), value % base]

export function encode(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const length = digits(content.length, 256)
  if (content.length >= 0x80) length.unshift(0x80 + length.length)
  return Buffer.concat([Buffer.of(tag, ...length), content])
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => encode(tags.sequence, ...parts)

export function encodeOid(oid: string): Buffer {
  const [root = 0, second = 0, ...rest] = oid.split(".").map(Number)
  const bytes = [root * 40 + second, ...rest].flatMap((part) =>
    digits(part, 128).map((digit, index, all) => (index < all.length - 1 ? digit | 0x80 : digit)),
  )
  return encode(tags.oid, Buffer.from(bytes))
}
