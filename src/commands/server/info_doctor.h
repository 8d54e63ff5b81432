// INFO doctor: what `torc doctor` needs beyond the default sections. It holds no secret, nor a digest of one.
#pragma once

#include "commands/node_view.h"
#include "commands/server/info_text.h"

namespace torc {

void write_doctor_section(NodeView& node, InfoText& out);
/// The fields on gaps in the history of `torc backup`, and on a restore that isn't complete yet.
void write_backup_shortfalls(NodeView& node, InfoText& out);

}  // namespace torc
