/** Reads a new password from the terminal or from standard input. Other users of the machine could see an argument. */
import { createInterface } from "node:readline"
import { decodeText } from "../../base/text-encoding.js"
import { CommandError, UsageError } from "../errors.js"

const passwordBytesMax = 4096

/** Errors: CommandError. */
export async function readPassword(): Promise<string> {
  const password = process.stdin.isTTY ? await fromTerminal() : await fromInput()
  if (password === "") throw new UsageError("the password is empty; pass it on standard input, or use --generate")
  return password
}

async function fromTerminal(): Promise<string> {
  // Without an output, the typed characters are not shown.
  const terminal = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
  const lines = terminal[Symbol.asyncIterator]()
  const ask = async (question: string): Promise<string> => {
    process.stderr.write(question)
    const { done, value } = await lines.next()
    process.stderr.write("\n")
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

async function fromInput(): Promise<string> {
  let bytes = Buffer.alloc(0)
  for await (const piece of process.stdin) {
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
