/**
 * The server `limits serve` of `limits.c`, in Node.js: stores the records of many connections, and sends them to the
 * first connections, which are readers. It shows what the runtime costs without a protocol and without a log.
 *
 * Arguments: the number of readers, and the file. It prints its port. Like a broker, it syncs on the thread pool.
 */
import { constants, openSync, write, writeSync } from "node:fs"
import { type AddressInfo, createServer, Socket, type SocketConstructorOpts } from "node:net"
import { bareRequestBytes } from "./group-load/single-records.js"
import { host } from "./systems.js"

const answerBytes = 60
const roundBytesMax = 16 << 20
const sizeBytes = 4

interface Peer {
  readonly fd: number
  /** The start of a request whose rest has not arrived. */
  rest: Buffer
}

const readerCount = Number(process.argv[2])
const file = openSync(process.argv[3]!, constants.O_CREAT | constants.O_TRUNC | constants.O_WRONLY | constants.O_DSYNC)
const received = Buffer.allocUnsafeSlow(1 << 16)
const answers = Buffer.alloc(Math.ceil(received.length / bareRequestBytes) * answerBytes)
for (let at = 0; at < answers.length; at += answerBytes) answers.writeInt32BE(answerBytes - sizeBytes, at)
const readers: Socket[] = []
let [round, spare] = [Buffer.alloc(roundBytesMax), Buffer.alloc(roundBytesMax)]
let have = 0
/** A descriptor and a number of requests, for each read of the round. */
let waiting: number[] = []
let isWriting = false

function take(peer: Peer, count: number): void {
  const start = sizeBytes + have
  if (peer.rest.length > 0) peer.rest.copy(round, start)
  const end = start + peer.rest.length + received.copy(round, start + peer.rest.length, 0, count)
  const requests = Math.floor((end - start) / bareRequestBytes)
  have += requests * bareRequestBytes
  if (peer.rest.length > 0 || sizeBytes + have < end) peer.rest = Buffer.from(round.subarray(sizeBytes + have, end))
  if (requests > 0) waiting.push(peer.fd, requests)
  if (isWriting) return
  isWriting = true
  setImmediate(store)
}

function store(): void {
  isWriting = have > 0
  if (!isWriting) return
  const [bytes, count, senders] = [round, have, waiting]
  ;[round, spare, have, waiting] = [spare, round, 0, []]
  write(file, bytes, sizeBytes, count, null, (error) => {
    if (error !== null) throw error
    bytes.writeInt32BE(count)
    const frame = Buffer.from(bytes.subarray(0, sizeBytes + count))
    for (const reader of readers) reader.write(frame)
    for (let at = 0; at < senders.length; at += 2) writeSync(senders[at]!, answers, 0, senders[at + 1]! * answerBytes)
    setImmediate(store)
  })
}

const server = createServer({ pauseOnConnect: true, noDelay: true }, (accepted) => {
  // Only a socket that is created with `onread` reads into a fixed buffer, so a new one takes over the handle.
  const handle = (accepted as unknown as { _handle: { fd: number } })._handle
  const peer: Peer = { fd: handle.fd, rest: Buffer.alloc(0) }
  const onread = { buffer: received, callback: (count: number) => take(peer, count) }
  const socket = new Socket({ handle, onread } as unknown as SocketConstructorOpts)
  socket.on("error", () => process.exit(0))
  if (readers.length < readerCount) readers.push(socket)
})
server.listen(0, host, () => process.stdout.write(`${(server.address() as AddressInfo).port}\n`))
