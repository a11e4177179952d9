/**
 * Shortens a long input of CRC-32C to a few kilobytes that have the same checksum.
 *
 * x^5275 + x^4508 + x^2751 + 1 is a multiple of the CRC's polynomial, and so is its eighth power, whose terms are whole
 * bytes apart. So a byte can be removed from the input by adding it (XOR) to three later bytes. WebAssembly does this
 * for 16 bytes at a time. Source: S. Russell, "Chorba: A novel CRC32 implementation", 2024.
 */

/** The distances in bytes from the first term of the multiple to the other three. */
const distances = [5275 - 4508, 5275 - 2751, 5275] as const
const vectorBytes = 16
/** Bytes of one round of the loop. The length of an input is a multiple of it. */
export const foldStepBytes = 4 * vectorBytes
/** Length of the result. */
export const foldedBytes = Math.ceil(distances[2] / foldStepBytes) * foldStepBytes
/** The input is copied into the memory of WebAssembly in pieces of this size, which fit in the first-level cache. */
const pieceBytes = 24 * 1024

/** The memory has the last `foldedBytes` removed bytes, then the current piece, then the result. */
const pieceAt = foldedBytes
const resultAt = pieceAt + pieceBytes

/** Opcodes of WebAssembly's binary format. */
const op = {
  loop: [0x03, 0x40],
  end: [0x0b],
  branchIf: [0x0d, 0],
  get: (local: number) => [0x20, local],
  set: (local: number) => [0x21, local],
  constant: (value: number) => [0x41, ...leb128(value)],
  add: [0x6a],
  lessThan: [0x49],
  load: (offset: number) => [0xfd, 0x00, 0, ...leb128(offset)],
  store: (offset: number) => [0xfd, 0x0b, 0, ...leb128(offset)],
  xor: [0xfd, 0x51],
}

/** Valid as a signed and as an unsigned number, for values below 2^13. */
const leb128 = (value: number): number[] => [(value & 0x7f) | 0x80, value >> 7]
const sized = (bytes: readonly number[]): number[] => [...leb128(bytes.length), ...bytes]
const section = (id: number, ...bytes: number[]): number[] => [id, ...sized(bytes)]

/**
 * Adds three earlier bytes to each byte from `target` to `end`. These are at the `distances` before the byte that is
 * `foldedBytes` after `history`.
 */
type AddEarlier = (target: number, end: number, history: number) => void

function moduleBytes(): Uint8Array {
  const [target, end, history] = [0, 1, 2]
  const vector = (at: number): number[][] => [
    op.get(target),
    op.get(target),
    op.load(at),
    ...distances.flatMap((distance) => [op.get(history), op.load(foldedBytes - distance + at), op.xor]),
    op.store(at),
  ]
  const advance = (local: number): number[][] => [op.get(local), op.constant(foldStepBytes), op.add, op.set(local)]
  const code = [
    op.loop,
    ...Array.from({ length: foldStepBytes / vectorBytes }, (_, index) => vector(index * vectorBytes)).flat(),
    ...advance(target),
    ...advance(history),
    ...[op.get(target), op.get(end), op.lessThan, op.branchIf],
    op.end,
    op.end,
  ].flat()
  const [magic, version, i32] = [[0, 0x61, 0x73, 0x6d], [1, 0, 0, 0], 0x7f]
  const types = section(1, 1, 0x60, 3, i32, i32, i32, 0)
  const functions = section(3, 1, 0)
  const memoryOfOnePage = section(5, 1, 0, 1)
  const exportsFAndM = section(7, 2, 1, 0x66, 0, 0, 1, 0x6d, 2, 0)
  const bodies = section(10, 1, ...sized([0, ...code]))
  return Uint8Array.from([magic, version, types, functions, memoryOfOnePage, exportsFAndM, bodies].flat())
}

/**
 * Shape: `end - start` is a multiple of `foldStepBytes` and above `foldedBytes`. `register` is the state of the CRC
 * before `start`. The result, processed with a register of 0, gives the state at `end`. The next call changes it.
 */
export type Fold = (bytes: Uint8Array, start: number, end: number, register: number) => Uint8Array

interface Runtime {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: { f: AddEarlier; m: { buffer: ArrayBuffer } } }
}

/** Undefined: this process cannot run WebAssembly with vector instructions. */
export function loadFold(): Fold | undefined {
  try {
    const { Instance, Module } = (globalThis as unknown as { WebAssembly: Runtime }).WebAssembly
    const { f, m } = new Instance(new Module(moduleBytes())).exports
    return foldWith(f, m.buffer)
  } catch {
    return undefined
  }
}

function foldWith(addEarlier: AddEarlier, buffer: ArrayBuffer): Fold {
  const memory = new Uint8Array(buffer)
  const words = new DataView(buffer)
  const result = memory.subarray(resultAt, resultAt + foldedBytes)
  return (bytes, start, end, register) => {
    const copy = (from: number, count: number, to: number): void =>
      memory.set(new Uint8Array(bytes.buffer, bytes.byteOffset + from, count), to)
    const removedEnd = end - foldedBytes
    memory.fill(0, 0, pieceAt)
    for (let at = start; at < removedEnd; at += pieceBytes) {
      const count = Math.min(pieceBytes, removedEnd - at)
      copy(at, count, pieceAt)
      if (at === start) words.setInt32(pieceAt, words.getInt32(pieceAt, true) ^ register, true)
      addEarlier(pieceAt, pieceAt + count, 0)
      memory.copyWithin(0, count, count + foldedBytes)
    }
    // The last bytes are not removed, so they add nothing to each other.
    memory.fill(0, pieceAt, pieceAt + foldedBytes)
    copy(removedEnd, foldedBytes, resultAt)
    addEarlier(resultAt, resultAt + foldedBytes, 0)
    return result
  }
}
