export function TopicGroups({ topic }: { readonly topic: string }) {
  return <p>{topic}</p>
}
