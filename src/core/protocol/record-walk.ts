/**
 * Verifies every record of a client's batch: its structure, offset, timestamp and key.
 *
 * This is the most frequent loop of produce requests, so it creates no object per record. Usual records are handled by
 * a fast loop, all others and all errors by a slower one.
 */

/**
 * Largest number of invalid records that are reported. The client needs to know that its batch is invalid, not each of
 * a hundred thousand records.
 */
export const recordFaultsMax = 1000

/** The result for a batch. */
export abstract class RecordFindings {
  maxTimestamp = -1
  /** The structural error after `run` has returned false. */
  fault = ""
  faultyRecords = 0
  /** `timestamp` of a record outside the allowed range. Undefined: the record has no key but needs one. */
  readonly recordFaults: { readonly index: number; readonly timestamp: number | undefined }[] = []

  protected fail(index: number, reason: string): false {
    this.fault = `${reason} (at record ${index})`
    return false
  }

  protected checkRecord(
    index: number,
    timestamp: number,
    lacksKey: boolean,
    timestampMin: number,
    timestampMax: number,
  ): void {
    if (lacksKey) this.#remember(index, undefined)
    else if ((timestamp < timestampMin || timestamp > timestampMax) && timestamp !== -1)
      this.#remember(index, timestamp)
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
  }

  #remember(index: number, timestamp: number | undefined): void {
    this.faultyRecords++
    if (this.recordFaults.length < recordFaultsMax) this.recordFaults.push({ index, timestamp })
  }
}

export class RecordWalk extends RecordFindings {
  #at = 0
  #bad = false
  #plainDeltaMax = 0

  constructor(
    readonly bytes: Buffer,
    readonly baseTimestamp: number,
  ) {
    super()
  }

  /**
   * Checks `count` records, which must fill the bytes exactly. Returns false for an error, which is then in `fault`.
   */
  run(count: number, keysRequired: boolean, timestampMin: number, timestampMax: number): boolean {
    const bytes = this.bytes
    const end = bytes.length
    const baseTimestamp = this.baseTimestamp
    for (let index = 0; index < count; index++) {
      const plain = this.#plainRecords(
        index,
        count,
        keysRequired,
        timestampMin - baseTimestamp,
        timestampMax - baseTimestamp,
      )
      if (plain > 0) {
        const latest = baseTimestamp + this.#plainDeltaMax
        if (latest > this.maxTimestamp) this.maxTimestamp = latest
        index += plain
        if (index === count) break
      }
      const length = this.#varint(end)
      const start = this.#at
      if (this.#bad || length < 0 || length > end - start)
        return this.fail(index, "Incorrect declared batch size, records cut")
      const recordEnd = start + length
      this.#at = start + 1
      const timestamp = baseTimestamp + this.#varlong(recordEnd)
      const offsetDelta = this.#varint(recordEnd)
      const keyBytes = this.#varint(recordEnd)
      if (keyBytes > 0) this.#at += keyBytes
      const valueBytes = this.#varint(recordEnd)
      if (valueBytes > 0) this.#at += valueBytes
      const headers = this.#varint(recordEnd)
      if (headers !== 0) this.#headers(headers, recordEnd)
      if (this.#bad || this.#at !== recordEnd) return this.fail(index, "Invalid record size")
      if (offsetDelta !== index) {
        return this.fail(index, `Record does not have incremental offsets, expected ${index}, found ${offsetDelta}`)
      }
      this.checkRecord(index, timestamp, keysRequired && keyBytes < 0, timestampMin, timestampMax)
    }
    if (this.#at !== end) return this.fail(count, "Incorrect declared batch size, records still remaining")
    return true
  }

  /**
   * Checks consecutive records of the usual kind: valid, without headers, and with numbers of at most three bytes.
   * Returns their number. The next record, if there is one, is checked by the slower loop. This loop is three times as
   * fast, because it keeps everything in registers.
   */
  #plainRecords(index: number, count: number, keysRequired: boolean, deltaMin: number, deltaMax: number): number {
    const bytes = this.bytes
    const end = bytes.length - plainRecordBytesMax
    let at = this.#at
    let latest = Number.NEGATIVE_INFINITY
    let next = index
    for (; next < count && at <= end; next++) {
      let varint = shortVarint(bytes, at)
      let position = at + (varint & 3)
      const recordEnd = position + unzigzag(varint >> 2)
      if (varint === 0 || recordEnd > bytes.length) break
      varint = shortVarint(bytes, ++position)
      position += varint & 3
      const timestampDelta = unzigzag(varint >> 2)
      if (varint === 0 || timestampDelta < deltaMin || timestampDelta > deltaMax) break
      varint = shortVarint(bytes, position)
      position += varint & 3
      if (varint === 0 || unzigzag(varint >> 2) !== next) break
      varint = shortVarint(bytes, position)
      position += varint & 3
      const keyBytes = unzigzag(varint >> 2)
      if (varint === 0 || (keysRequired && keyBytes < 0)) break
      if (keyBytes > 0) position += keyBytes
      if (position > end) break
      varint = shortVarint(bytes, position)
      position += varint & 3
      const valueBytes = unzigzag(varint >> 2)
      if (varint === 0) break
      if (valueBytes > 0) position += valueBytes
      if (position + 1 !== recordEnd || bytes[position] !== 0) break
      if (timestampDelta > latest) latest = timestampDelta
      at = recordEnd
    }
    this.#at = at
    this.#plainDeltaMax = latest
    return next - index
  }

  #headers(count: number, end: number): void {
    if (count < 0 || count > (end - this.#at) / 2) {
      this.#bad = true
      return
    }
    for (let i = 0; i < count && !this.#bad; i++) {
      const keyBytes = this.#varint(end)
      if (keyBytes < 0) this.#bad = true
      this.#at += keyBytes
      const valueBytes = this.#varint(end)
      if (valueBytes > 0) this.#at += valueBytes
    }
  }

  /** A zigzag varint with at most 32 bits before `end`. If there is none, sets `#bad` and returns 0. */
  #varint(end: number): number {
    const at = this.#at
    if (at < end) {
      const byte = this.bytes[at]!
      if (byte < 0x80) {
        this.#at = at + 1
        return (byte >>> 1) ^ -(byte & 1)
      }
    }
    return this.#longVarint(end)
  }

  #longVarint(end: number): number {
    const bytes = this.bytes
    let at = this.#at
    let value = 0
    for (let shift = 0; shift < 35 && at < end; shift += 7) {
      const byte = bytes[at++]!
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) {
        if (shift === 28 && byte > 0x0f) break
        this.#at = at
        return (value >>> 1) ^ -(value & 1)
      }
    }
    this.#bad = true
    return 0
  }

  /** A zigzag varint with at most 64 bits, exact up to 2^53. */
  #varlong(end: number): number {
    const bytes = this.bytes
    let at = this.#at
    let value = 0
    let unit = 1
    for (let index = 0; index < 10 && at < end; index++) {
      const byte = bytes[at++]!
      value += (byte & 0x7f) * unit
      unit *= 128
      if (byte < 0x80) {
        if (index === 9 && byte > 1) break
        this.#at = at
        return value % 2 === 0 ? value / 2 : -(value + 1) / 2
      }
    }
    this.#bad = true
    return 0
  }
}

/** More bytes than the numbers of a usual record need, so that they can be read without checking the end. */
const plainRecordBytesMax = 24

const unzigzag = (value: number): number => (value >>> 1) ^ -(value & 1)

/**
 * Reads a varint of up to three bytes. Returns its value, still in zigzag encoding, times four plus its length. 0: it
 * is longer.
 */
function shortVarint(bytes: Buffer, at: number): number {
  const first = bytes[at]!
  if (first < 0x80) return (first << 2) | 1
  const second = bytes[at + 1]!
  if (second < 0x80) return ((first & 0x7f) << 2) | (second << 9) | 2
  const third = bytes[at + 2]!
  return third < 0x80 ? ((first & 0x7f) << 2) | ((second & 0x7f) << 9) | (third << 16) | 3 : 0
}
