/** Offers to undo the last deletion. The server remembers it, so it outlasts a reload. */
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import { Propose } from "./confirm.tsx";
import { Card, CommandBox } from "./parts.tsx";
import { ask, usePolled } from "./server.ts";

export function UndoOffer(): JSX.Element | null {
  const propose = useContext(Propose);
  const [dismissed, setDismissed] = useState(0);
  const { value: offer } = usePolled("undoable", {}, 2000, dismissed);
  if (offer === undefined || offer === null) return null;
  const refresh = (): void => setDismissed(dismissed + 1);
  const actions = (
    <>
      <button type="button" onClick={() => propose(offer.undo)}>
        Undo…
      </button>
      <button type="button" onClick={() => void ask("dismissUndo", { undo: offer.undo }).then(refresh, refresh)}>
        Dismiss
      </button>
    </>
  );
  return (
    <Card title="Undo" actions={actions} focus={JSON.stringify(offer.undo)}>
      <p class="lines" role="status">
        {offer.text}
      </p>
      <p class="quiet">After another deletion, or when the console has stopped, only this command undoes it:</p>
      <CommandBox text={offer.command} />
    </Card>
  );
}
