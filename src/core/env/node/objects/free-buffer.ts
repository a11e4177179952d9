/**
 * Frees the memory of a buffer at once.
 *
 * Node's HTTP client allocates two buffers for each piece of a response. If they are left to the garbage collector, a
 * download starts many collections of the whole heap per second, which cost more than all its other work.
 */

/** The buffer is empty afterwards. One that shares its memory with others is left as it is. */
export function freeBuffer({ buffer, length }: Buffer): void {
  if (length === buffer.byteLength && buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0)
}
