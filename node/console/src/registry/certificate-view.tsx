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
