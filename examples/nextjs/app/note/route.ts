import { db, route } from "../tidemark";

export const POST = route(async (request: Request) => {
  await db.put("note", String((await request.formData()).get("note")));
  return new Response(null, { status: 303, headers: { Location: "/" } });
});
