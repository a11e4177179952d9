/** Finds the internal parts of Node's sockets. Without them, callers use the public API, which is slower. */
import type { Server, Socket } from "node:net"

/** Bun and Deno have some of Node's internal names, with other behavior. */
export const isNode: boolean = !("bun" in process.versions || "deno" in process.versions)

export interface SocketHandle {
  readonly fd?: number
  readonly writeQueueSize?: number
  reading: boolean
  readStart(): number
  readStop(): number
  useUserBuffer(buffer: Buffer): void
}

interface WithHandle {
  _handle?: SocketHandle | null
}

/** Undefined: the socket is closed, or the runtime has no such handle. */
export function handleOf(socket: Socket | Server): SocketHandle | undefined {
  return isNode ? ((socket as WithHandle)._handle ?? undefined) : undefined
}

/** Sockets of Windows have no descriptor. */
export function descriptorOf(socket: Socket | Server): number | undefined {
  const fd = handleOf(socket)?.fd
  return fd !== undefined && fd >= 0 ? fd : undefined
}

/** Removes the handle from its socket, if it can read into given memory. */
export function takeHandle(socket: Socket): SocketHandle | undefined {
  const handle = handleOf(socket)
  const needed = [handle?.readStart, handle?.readStop, handle?.useUserBuffer]
  if (needed.some((method) => typeof method !== "function")) return undefined
  Object.assign(socket, { _handle: null })
  return handle
}
