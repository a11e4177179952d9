// Makes Ottla's own code take its path for macOS on Linux, with `node --require`. Node and other packages still see
// Linux. This shows nothing about the kernel or the file systems of a Mac.
const { spawnSync } = require("node:child_process")
const fs = require("node:fs")

/** O_EXLOCK of macOS. */
const exclusiveLock = 0x20

/** Line 3 of the stack is the caller of the getter. */
const isOfOtherCode = () => /node_modules\/(?!ottla\/)|\(node:|at node:/.test(new Error().stack.split("\n")[3] ?? "")
Object.defineProperty(process, "platform", { get: () => (isOfOtherCode() ? "linux" : "darwin") })

const failure = (code) => Object.assign(new Error(code), { code })
const { open } = fs
fs.open = (path, flags, ...rest) => {
  const done = rest.at(-1)
  if (typeof flags !== "number") return open(path, flags, ...rest)
  if (flags & fs.constants.O_DIRECT) return process.nextTick(done, failure("EINVAL"))
  if (!(flags & exclusiveLock)) return open(path, flags, ...rest)
  return open(path, flags & ~exclusiveLock, ...rest.slice(0, -1), (error, fd) => {
    if (error) return done(error)
    // The lock belongs to the open file, so it outlasts the program that takes it.
    if (spawnSync("flock", ["--nonblock", "0"], { stdio: [fd] }).status === 0) return done(null, fd)
    fs.closeSync(fd)
    return done(failure("EAGAIN"))
  })
}
require("node:module").syncBuiltinESMExports()
