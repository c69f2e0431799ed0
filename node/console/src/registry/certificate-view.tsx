import type { api } from "minidlt/browser";

import { readCertificate } from "../formats/certificate.js";
import { useResource } from "../ui/load.js";
import { ResourceView } from "../ui/notice.js";
import { Time } from "../ui/time.js";

/** Whose certificate it is, until when it is good, and by what people recognise it. */
export function CertificateView({ pem }: { readonly pem: string }) {
  const [certificate] = useResource(() => readCertificate(pem), [pem]);
  return (
    <ResourceView of={certificate}>
      {({ subject, expires, fingerprint }) => (
        <>
          {subject}, valid until <Time ms={expires} />
          <div class="small quiet">
            SHA-256 <span class="mono">{fingerprint}</span>
          </div>
        </>
      )}
    </ResourceView>
  );
}

export function RevokedCertificates({ of: { issued_before, serials = [] } }: { readonly of: api.Revocations }) {
  return (
    <>
      {issued_before != null && (
        <div>
          all issued before <Time ms={issued_before} />
        </div>
      )}
      {serials.map((serial) => (
        <div key={serial}>
          serial number <span class="mono">{serial}</span>
        </div>
      ))}
    </>
  );
}
