// INFO doctor: what `torc doctor` needs beyond the default sections. It holds no secret, nor a digest of one.
#pragma once

#include "commands/node_view.h"
#include "commands/server/info_text.h"

namespace torc {

void write_doctor_section(NodeView& node, InfoText& out);

}  // namespace torc
