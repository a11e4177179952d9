/** Declares a command for the parser. Its function gets the `Io` of the call and returns the exit code. */
import {
  type BaseArgs,
  buildCommand,
  type Command,
  type CommandBuilderArguments,
  type CommandContext,
  type StricliProcess,
} from "@stricli/core"
import type { Io } from "../command/io.js"

/** The parser passes this to commands and to completions. Each call has its own. */
export interface Context extends CommandContext {
  /** Has the parser's view of `io`, and receives the exit code. */
  readonly process: StricliProcess
  readonly io: Io
  /** All arguments of the call. */
  readonly words: readonly string[]
}

type AnyFlags<Flags> = Readonly<Partial<Record<keyof Flags, unknown>>>

interface Definition<Flags extends AnyFlags<Flags>, Args extends BaseArgs> {
  readonly docs: CommandBuilderArguments<Flags, Args, Context>["docs"]
  readonly parameters: NoInfer<CommandBuilderArguments<Flags, Args, Context>["parameters"]>
  readonly loader: () => Promise<(this: Context, io: Io, flags: Flags, ...args: Args) => Promise<number>>
}

export function defineCommand<const Flags extends AnyFlags<Flags>, const Args extends BaseArgs = []>({
  docs,
  parameters,
  loader,
}: Definition<Flags, Args>): Command<Context> {
  return buildCommand<Flags, Args, Context>({
    docs,
    parameters,
    loader: async () => {
      const command = await loader()
      return async function (this: Context, flags: Flags, ...args: Args): Promise<void> {
        this.process.exitCode = await command.call(this, this.io, flags, ...args)
      }
    },
  })
}
