/**
 * Assigns each stack of a profile to one category, by patterns for the names of its functions.
 *
 * The search begins at the running function and goes on to its callers. It ends where the kernel was entered, and for
 * most patterns at the first JavaScript function. The first function that matches a pattern decides.
 */
import type { Frame } from "./stacks.js"

export const categories = [
  "kernel: copies",
  "kernel: other network",
  "kernel: file system and disk",
  "kernel: other (scheduling, page faults)",
  "checksums",
  "parsing and encoding",
  "garbage collection",
  "compilation",
  "other JavaScript",
  "Node, libuv and other native code",
] as const
export type Category = (typeof categories)[number]

interface Rule {
  readonly category: Category
  readonly kinds: readonly Frame["kind"][]
  readonly pattern: RegExp
  /** Default: the callers up to the first JavaScript function. */
  readonly reach?: "running function" | "all callers"
}

const rules: readonly Rule[] = [
  {
    category: "kernel: copies",
    kinds: ["kernel"],
    pattern:
      /^_*(rep_movs|copy_(user|to_user|from_user|to_iter|from_iter|page|folio|mc)|copyin|copyout|arch_copy|memcpy)/,
    reach: "running function",
  },
  {
    category: "kernel: other network",
    kinds: ["kernel"],
    pattern:
      /^_*(tcp|ip|ipv6|inet6?|sock|sk|skb|net|netif|napi|dev_queue|veth|br)_|_to_socket|sys_(send(to|msg)|recv|accept)/,
  },
  {
    category: "kernel: file system and disk",
    kinds: ["kernel"],
    pattern:
      /^_*(ext4|jbd2|xfs|btrfs|iomap|filemap|page_cache|blk|bio|submit_bio|virtblk|nvme|vfs_fsync)|sys_(f(data)?sync|syncfs|p(read|write)|sendfile|open|unlink|rename|mkdir|statx|fallocate|ftruncate|getdents)/,
  },
  { category: "checksums", kinds: ["javascript", "native"], pattern: /crc32/, reach: "all callers" },
  // The only function of the module in `crc32c-fold.ts`. The optimizer can remove its callers from the stack.
  { category: "checksums", kinds: ["builtin"], pattern: /wasm-function\[0\]/, reach: "running function" },
  {
    category: "garbage collection",
    kinds: ["native"],
    pattern: /Heap::(Collect|Perform|Scavenge)|Scaveng|MarkCompact|Marking|Sweep|Evacuat|^\(garbage collector\)/,
  },
  { category: "compilation", kinds: ["native"], pattern: /^v8::internal::(compiler|maglev|baseline|Compiler)::/ },
  // Generated codecs, the checks of batches, and the functions that read and write fields.
  ...[
    /^(decode|encode|parse|compileCodec)/,
    /^(validateBatches|check(Frame|Header|Records|Large)|#plainRecords|#headers|batch[A-Z]\w*) /,
    /^#?(u?int(8|16|32|64)|setInt(32|64)|(u|short|long)?[vV]ar(int|long)|uuid(Text)?|(read|write)U?Int\w*) /,
  ].map((pattern): Rule => ({ category: "parsing and encoding", kinds: ["javascript"], pattern })),
]

const withoutRule: Readonly<Record<Frame["kind"], Category>> = {
  kernel: "kernel: other (scheduling, page faults)",
  javascript: "other JavaScript",
  builtin: "other JavaScript",
  native: "Node, libuv and other native code",
}

/** `frames`: the running function first. */
export function categoryOf(frames: readonly Frame[]): Category {
  const running = frames[0]?.kind ?? "native"
  let isBehindJavaScript = false
  for (const [depth, { name, kind }] of frames.entries()) {
    if (running === "kernel" && kind !== "kernel") break
    const reaches = ({ reach }: Rule): boolean =>
      reach === "all callers" || (reach === "running function" ? depth === 0 : !isBehindJavaScript)
    const rule = rules.find((each) => reaches(each) && each.kinds.includes(kind) && each.pattern.test(name))
    if (rule !== undefined) return rule.category
    isBehindJavaScript ||= kind === "javascript"
  }
  return withoutRule[running]
}
