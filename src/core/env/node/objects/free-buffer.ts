/**
 * Frees the memory of a buffer at once.
 *
 * Node's HTTP client allocates two buffers for each piece of a response. If they are left to the garbage collector, a
 * download starts many collections of the whole heap per second, which cost more than all its other work.
 */
import { MessageChannel, type MessagePort } from "node:worker_threads"

let closedPort: MessagePort | undefined

/** The buffer is empty afterwards. One that shares its memory with others is left as it is. */
export function freeBuffer({ buffer, length }: Buffer): void {
  if (length !== buffer.byteLength || !(buffer instanceof ArrayBuffer)) return
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1
    closedPort.close()
  }
  // Node 20 has no `ArrayBuffer.transfer`. A closed port takes the memory and drops it.
  closedPort.postMessage(null, [buffer])
}
