/**
 * One of the three nodes of the model, which does the least work that three synced replicas need in Node.js.
 *
 * A leader sends records to both followers and writes its own journal at the same time. A follower answers once, after
 * its synced write. Then the producer gets its answer, and the consumers get the records. There is no protocol,
 * checksum, compression or segment.
 *
 * Arguments: the file of the journal, the own port, and the ports of the other nodes. It prints a line when it listens.
 */
import { constants, openSync, write, writeFileSync } from "node:fs"
import { createServer, type Socket } from "node:net"
import { connectAs, host, onRecords, recordBytes, roles } from "./model-wire.js"

const journalBytes = 64 << 20
const blockBytes = 4096
const roundBytesMax = 16 << 20
const wasmPageBytes = 1 << 16

declare const WebAssembly: { Memory: new (size: { initial: number }) => { buffer: ArrayBuffer } }

/** Writes all records that have arrived during a write together with the next one. The file is used as a ring. */
class Journal {
  readonly #file: number
  /** O_DIRECT needs aligned memory, and that of WebAssembly begins at a page. */
  readonly #aligned = new Uint8Array(new WebAssembly.Memory({ initial: roundBytesMax / wasmPageBytes }).buffer)
  #waiting: { readonly records: Buffer; readonly onSynced: () => void }[] = []
  #isWriting = false
  #position = 0

  constructor(path: string) {
    writeFileSync(path, Buffer.alloc(journalBytes), { flush: true })
    this.#file = openSync(path, constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC)
  }

  append(records: Buffer, onSynced: () => void): void {
    this.#waiting.push({ records, onSynced })
    if (this.#isWriting) return
    this.#isWriting = true
    setImmediate(() => this.#writeRound())
  }

  #writeRound(): void {
    const round = this.#waiting
    this.#waiting = []
    let filled = 0
    for (const { records } of round) {
      this.#aligned.set(records, filled)
      filled += records.length
    }
    const length = Math.ceil(filled / blockBytes) * blockBytes
    if (this.#position + length > journalBytes) this.#position = 0
    write(this.#file, this.#aligned, 0, length, this.#position, (error) => {
      if (error !== null) throw error
      this.#position += length
      if (this.#waiting.length > 0) this.#writeRound()
      else this.#isWriting = false
      for (const { onSynced } of round) onSynced()
    })
  }
}

const [path, port, ...followerPorts] = process.argv.slice(2)
const journal = new Journal(path!)
const consumers = new Set<Socket>()
/** Connected for the first record, when all nodes listen. */
let followers: readonly Socket[] | undefined
/** Of the records that this node leads: the bytes that it has received, and those that each replica has synced. */
let receivedBytes = 0
const syncedBytes = [0, ...followerPorts.map(() => 0)]
const uncommitted: { readonly records: Buffer; readonly producer: Socket; readonly end: number }[] = []

function onSynced(replica: number, bytes: number): void {
  syncedBytes[replica]! += bytes
  while (uncommitted.length > 0 && uncommitted[0]!.end <= Math.min(...syncedBytes)) {
    const { records, producer } = uncommitted.shift()!
    producer.write("k")
    for (const consumer of consumers) consumer.write(records)
  }
}

function lead(records: Buffer, producer: Socket): void {
  followers ??= followerPorts.map((other, index) =>
    connectAs("leader", Number(other))
      .on("error", () => process.exit(1))
      .on("data", (answers) => onSynced(index + 1, answers.length * recordBytes)),
  )
  receivedBytes += records.length
  uncommitted.push({ records, producer, end: receivedBytes })
  for (const follower of followers) follower.write(records)
  journal.append(records, () => onSynced(0, records.length))
}

/** The answer has one byte for each record. */
function follow(records: Buffer, leader: Socket): void {
  journal.append(records, () => leader.write(Buffer.alloc(records.length / recordBytes)))
}

/** The answer tells the consumer that it gets all records from now on. */
function addConsumer(socket: Socket): void {
  consumers.add(socket)
  socket.on("close", () => consumers.delete(socket)).write("k")
}

function serve(socket: Socket): void {
  let role: number | undefined
  socket.on("error", () => {})
  onRecords(socket, (records) => {
    if (role === undefined) {
      role = records[0]
      records = records.subarray(recordBytes)
      if (role === roles.consumer) addConsumer(socket)
    }
    if (records.length === 0) return
    if (role === roles.leader) follow(records, socket)
    else lead(records, socket)
  })
}

createServer({ noDelay: true }, serve).listen(Number(port), host, () => process.stdout.write("ready\n"))
