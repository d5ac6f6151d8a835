export function Brand() {
  return (
    <div className="brand">
      <svg viewBox="0 0 32 32" aria-hidden="true">
        <rect width="32" height="32" rx="7" />
        <path d="M8 10v12M13.5 10v12M19 10l6 6-6 6" />
      </svg>
      pgqueue-gateway
    </div>
  );
}
