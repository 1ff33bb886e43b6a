import { save } from "./actions";
import { db, page } from "./tidemark";

export default page(async function Note() {
  const entry = await db.read<string>("note");
  return (
    <main>
      <p>The note is <output>{entry?.value ?? "empty"}</output>. It was read at <b>{entry?.servedBy ?? "a node"}</b>.</p>
      <form action={save}>
        <input name="note" aria-label="note" /> <button>Save with a server action</button>
      </form>
      <form action="/note" method="post">
        <input name="note" aria-label="note" /> <button>Save with a route handler</button>
      </form>
    </main>
  );
});
