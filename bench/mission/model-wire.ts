/**
 * Connects the processes of the model. They send records of a fixed size, and the first one names the sender's role.
 */
import { connect, type Socket } from "node:net"

export const host = "127.0.0.1"
export const recordBytes = 1024
export const roles = { producer: 1, consumer: 2, leader: 3 } as const

/** The socket can be written at once. */
export function connectAs(role: keyof typeof roles, port: number): Socket {
  const socket = connect({ host, port, noDelay: true })
  socket.write(Buffer.alloc(recordBytes, roles[role]))
  return socket
}

/** Calls `take` with one or more whole records. */
export function onRecords(socket: Socket, take: (records: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  socket.on("data", (chunk: Buffer) => {
    const all = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk
    const end = all.length - (all.length % recordBytes)
    rest = all.subarray(end)
    if (end > 0) take(all.subarray(0, end))
  })
}
