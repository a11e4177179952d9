/** Converts IP addresses between the text of Node.js, the text of Java and their bytes. */

/** The eight numbers of an IPv6 address. Undefined: the text is something else. */
function groupsOf(address: string): number[] | undefined {
  if (!address.includes(":")) return undefined
  const halves = address.split("%")[0]!.split("::")
  const [before = [], after = []] = halves.map((half) => (half === "" ? [] : half.split(":")))
  const missing = 8 - before.length - after.length
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined
  const groups = [...before, ...Array<string>(missing).fill("0"), ...after]
  return groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))
    ? groups.map((group) => parseInt(group, 16))
    : undefined
}

/** Writes an IPv6 address as Java does, with all eight numbers and without a zone. Other text is unchanged. */
export const fullAddress = (address: string): string =>
  groupsOf(address)
    ?.map((group) => group.toString(16))
    .join(":") ?? address

/** Returns 4 or 16 bytes. Text that is no IP address results in 0.0.0.0. */
export function addressBytes(address: string): Buffer {
  const groups = groupsOf(address)
  if (groups !== undefined) return Buffer.from(groups.flatMap((group) => [group >> 8, group & 0xff]))
  return /^\d+(\.\d+){3}$/.test(address) ? Buffer.from(address.split(".").map(Number)) : Buffer.alloc(4)
}

/** Returns the text of Node.js. Undefined: the length is neither 4 nor 16. */
export function addressText(bytes: Buffer): string | undefined {
  if (bytes.length === 4) return bytes.join(".")
  if (bytes.length !== 16) return undefined
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(2 * index).toString(16))
  // A URL has the shortest form.
  return new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1)
}

/** Returns the text of Node.js for an address that a user has written. Undefined: it is no IP address. */
export function hostAddress(text: string): string | undefined {
  const address = text.replace(/^\[(.*)\]$/, "$1").replace(/^::ffff:(?=.*\.)/i, "")
  if (address === "localhost") return "127.0.0.1"
  const isV4 = /^\d+(\.\d+){3}$/.test(address) && address.split(".").every((part) => Number(part) < 256)
  return isV4 || groupsOf(address) !== undefined ? addressText(addressBytes(address)) : undefined
}
