"use server";

import { action, db } from "./tidemark";

export const save = action(async (form: FormData) => {
  await db.put("note", String(form.get("note")));
});
