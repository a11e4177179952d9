/** Reads a new password from the terminal or from standard input. Other users of the machine could see an argument. */
import { createInterface } from "node:readline"
import { decodeText } from "../../../core/base/text-encoding.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"

const passwordBytesMax = 4096

/** Errors: CommandError. */
export async function readPassword(io: Io): Promise<string> {
  const password = io.stdin.isTTY ? await fromTerminal(io) : await fromInput(io)
  if (password === "") throw new UsageError("the password is empty; pass it on standard input, or use --generate")
  return password
}

async function fromTerminal(io: Io): Promise<string> {
  // Without an output, the typed characters are not shown.
  const terminal = createInterface({ input: io.stdin, terminal: true, historySize: 0 })
  const lines = terminal[Symbol.asyncIterator]()
  const ask = async (question: string): Promise<string> => {
    io.stderr.write(question)
    const { done, value } = await lines.next()
    io.stderr.write("\n")
    if (done) throw new CommandError("nothing was changed")
    return value
  }
  try {
    const password = await ask("New password: ")
    if (password !== (await ask("Repeat it: "))) throw new CommandError("the passwords differ; nothing was changed")
    return password
  } finally {
    terminal.close()
  }
}

async function fromInput(io: Io): Promise<string> {
  let bytes = Buffer.alloc(0)
  for await (const piece of io.stdin) {
    bytes = Buffer.concat([bytes, piece])
    if (bytes.length > passwordBytesMax) throw new UsageError(`the password has more than ${passwordBytesMax} bytes`)
  }
  let password: string
  try {
    password = decodeText(bytes).replace(/[\r\n]+$/, "")
  } catch (error) {
    throw new UsageError(`standard input: ${(error as Error).message}`)
  }
  if (password.includes("\n")) throw new UsageError("standard input has several lines; pass only the password")
  return password
}
